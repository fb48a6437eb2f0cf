# syntax=docker/dockerfile:1
# The standard image with the Butler added: docker build -f k8s/components/ingest/Dockerfile -t rapid-butler .
ARG RAPID=ghcr.io/rapid-analysis/rapid:0.11.0
FROM ${RAPID}
USER 0:0
COPY requirements-test.lock /tmp/
# The versions that the tests ran with.
RUN /opt/rapid/venv/bin/uv pip install --python /opt/rapid/venv/bin/python --no-cache --compile-bytecode \
      --constraint /tmp/requirements-test.lock lsst-daf-butler \
 && rm /tmp/requirements-test.lock
USER 10001:10001
