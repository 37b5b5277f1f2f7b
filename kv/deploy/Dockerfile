# Builds an image of the npm package in the build context:
#
#   docker build --file kv/deploy/Dockerfile --tag rxraft:local .
#
# The context is a project with a lockfile, or an installed package.
# For an application of your own, change the last line to its `bin`.
ARG BASE=docker.io/library/node:22-alpine

FROM ${BASE} AS build
WORKDIR /source
COPY . .
# `npm pack` builds, by the script `prepare` or `prepack`. An installed package is built already.
RUN if [ -f package-lock.json ]; then npm ci --ignore-scripts --no-audit --no-fund; else npm pkg delete scripts; fi
RUN mkdir /package && npm pack --pack-destination /package
RUN npm install --prefix /app --omit=dev --no-audit --no-fund /package/*.tgz

FROM ${BASE}
COPY --from=build /app/node_modules /app/node_modules
RUN mkdir -p /var/lib/rxraft && chown 1000:1000 /var/lib/rxraft
# [::] takes IPv4 and IPv6, or IPv4 alone on a host without IPv6.
# Variables win over a configuration file: set one to "" if your file has that option.
ENV NODE_ENV=production \
    PATH=/app/node_modules/.bin:$PATH \
    RXRAFT_DATA=/var/lib/rxraft/data \
    RXRAFT_LISTEN=[::]:7001 \
    RXRAFT_HTTP=[::]:8001 \
    HEALTH_URL=http://127.0.0.1:8001/healthz
# A number, because Kubernetes cannot check `runAsNonRoot` by a name.
USER 1000:1000
WORKDIR /var/lib/rxraft
VOLUME /var/lib/rxraft
EXPOSE 7001 8001 9001
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
    CMD ["node", "-e", "fetch(process.env.HEALTH_URL).then(({ ok }) => process.exit(ok ? 0 : 1))"]
# No shell and no npm in between: the server itself must get SIGTERM to transfer its leadership.
ENTRYPOINT []
CMD ["rxraft", "serve"]
