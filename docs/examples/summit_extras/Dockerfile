# The image of Rapid Analysis with this package. Give the image that runs now as BASE.
ARG BASE
FROM ${BASE}
USER 0
COPY . /tmp/package
RUN uv pip install --python /opt/rapid/venv/bin/python --no-deps --no-build-isolation --compile-bytecode /tmp/package \
 && rm -r /tmp/package
USER 10001:10001
# A mistake in a definition, or a module that cannot be imported, ends the build.
RUN rapid pipeline
