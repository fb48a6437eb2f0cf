# Ingest raws into a Butler repository. List this component in an overlay, before valkey-tls. More than one replica shares
# the work, but gains nothing with SQLite. It needs an image with the Butler; see the Dockerfile in this folder.
# The repository's root is the claim rapid-butler. With PostgreSQL: RAPID_BUTLER_DB in the overlay's settings, and the
# secret rapid-butler with PGPASSWORD. Secret rapid-redis needs the key `ingest`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources: [ingest.yaml, access.yaml]
images:
  - {name: rapid-butler, newName: ghcr.io/rapid-analysis/rapid-butler, newTag: 0.4.0}
