# Configuration of weir-server.service. Each key is a flag of `weir server` without the leading dashes; see --help.
# After you change this file, run: systemctl restart weir-server

data-dir: /var/lib/weir

# To accept remote clients, use 0.0.0.0:7070 and enable authentication and TLS below.
listen: 127.0.0.1:7070

# By default, only root and the members of the group weir can use the server without a token.
# Require a token for every request. The initial admin token is written to /var/lib/weir/admin.token.
# auth: on

# The TLS files must be readable by the user weir.
# tls-cert: /etc/weir/cert.pem
# tls-key: /etc/weir/key.pem
