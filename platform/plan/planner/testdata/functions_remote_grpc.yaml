# A gRPC server, and a Kerberos JAAS configuration, which does not have to be a secret.
pipeline: secure
functions:
  remote:
    - {types: com.example/*, url: "http://127.0.0.1:50051", protocol: grpc}
  egress:
    - id: com.example/out
      connector: kafka
      options:
        brokers: localhost:9092
        topic: out
        security: SASL_SSL
        jaas: com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/etc/app.keytab" principal="app";
