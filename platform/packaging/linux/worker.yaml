# Configuration of weir-worker.service. Each key is a flag of `weir worker` without the leading dashes; see --help.
# After you change this file, run: systemctl restart weir-worker

data-dir: /var/cache/weir-worker

# The controller URL and, if the controller requires authentication, a token with the worker role.
join: http://127.0.0.1:7070
# token: TOKEN

# Workers on different machines connect to each other at this address, which requires authentication and TLS.
# The TLS files must be readable by the user weir.
# listen: 0.0.0.0:7071
# auth: on
# tls-cert: /etc/weir/cert.pem
# tls-key: /etc/weir/key.pem
