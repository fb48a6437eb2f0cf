# syntax=docker/dockerfile:1
# Every role inside the LSST Science Pipelines (GPL-3.0-or-later, 11.8 GB): see docs/howto/science_pipelines.md.
FROM docker.io/mambaorg/micromamba:2
ARG WEEKLY=0.2025.40
USER root
RUN micromamba create -y -q -p /opt/stack -c conda-forge stackvana=${WEEKLY} && micromamba clean -y --all
COPY --chmod=755 k8s/in-stack k8s/add-wavefront-tasks /usr/local/bin/
# The wavefront tasks that work with this weekly release. The summit's present ones need a newer one.
ARG TS_WEP=9ce400d7
ARG DONUT_VIZ=18ea94d
ARG SUMMIT_UTILS=28643597
ARG DANISH=0.6.0
RUN TS_WEP=${TS_WEP} DONUT_VIZ=${DONUT_VIZ} SUMMIT_UTILS=${SUMMIT_UTILS} DANISH=${DANISH} in-stack add-wavefront-tasks
COPY pyproject.toml README.md LICENSE /build/
COPY rapid /build/rapid
COPY payloads /build/payloads
COPY replay /build/replay
ENV NUMBA_CACHE_DIR=/opt/rapid/kernels NUMBA_CPU_NAME=x86-64-v3 NUMBA_CPU_FEATURES= PYTHONUNBUFFERED=1
# Without the extra wavefront, whose danish would break the observatory's ts_wep.
RUN in-stack python -m venv --system-site-packages /opt/rapid/venv \
 && in-stack env -u PYTHONPATH /opt/rapid/venv/bin/pip install --no-cache-dir '/build[postgres,kafka]' \
 && in-stack /opt/rapid/venv/bin/rapid warm-up \
 && groupadd --gid 10001 rapid && useradd --uid 10001 --gid 10001 --no-create-home --home-dir /tmp rapid
ENV HOME=/tmp PATH=/opt/rapid/venv/bin:$PATH
USER 10001:10001
WORKDIR /tmp
ENTRYPOINT ["in-stack", "/opt/rapid/venv/bin/rapid"]
CMD ["--help"]
