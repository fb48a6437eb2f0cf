# The entries in Vault, in the format of Phalanx.
valkey-head-password:
  description: Password of the Valkey user rapid-head.
  generate:
    type: password
valkey-worker-password:
  description: Password of the Valkey user rapid-worker.
  generate:
    type: password
valkey-gather-password:
  description: Password of the Valkey user rapid-gather.
  generate:
    type: password
valkey-display-password:
  description: Password of the Valkey user rapid-display.
  generate:
    type: password
valkey-publish-password:
  description: Password of the Valkey user rapid-publish.
  generate:
    type: password
valkey-ingest-password:
  description: Password of the Valkey user rapid-ingest.
  generate:
    type: password
valkey-operator-password:
  description: Password of the Valkey user rapid-operator.
  generate:
    type: password
valkey-script-password:
  description: Password of the Valkey user rapid-script, which the application of the observing scripts copies.
  generate:
    type: password
  if: scripts.enabled
redis-password:
  description: Password with which OCPS and RubinTV log in to Valkey.
  copy:
    application: rapid-analysis
    key: redis-password
  if: neighbours.enabled
display-token:
  description: Token with which scripts make changes over HTTP.
  generate:
    type: password
kafka-password:
  description: Password of the Kafka user.
  generate:
    type: password
  if: kafka.enabled
results-url:
  description: URL of the PostgreSQL database for the results store, with its password.
efd-password:
  description: Password of the InfluxDB user that reads the telemetry.
butler-aws-credentials.ini:
  description: S3 credentials for the Butler and the raws.
  copy:
    application: nublado
    key: aws-credentials.ini
  if: butler.enabled
butler-postgres-credentials.txt:
  description: Password file for the Butler's database.
  copy:
    application: nublado
    key: postgres-credentials.txt
  if: butler.enabled
read-only-aws-credentials.ini:
  description: S3 credentials for shadow mode, in the profile of the Butler. They may write only to the products' bucket.
  if: butler.readOnlyUser
read-only-postgres-credentials.txt:
  description: Password file for shadow mode, with a user who can only read the Butler's database.
  if: butler.readOnlyUser
rubintv-aws-credentials.ini:
  description: S3 credentials for RubinTV's bucket.
  copy:
    application: rubintv
    key: aws-credentials.ini
  if: butler.enabled
