# Builds an image of the npm package in the build context:
#
#   docker build --file kv/deploy/Dockerfile --tag rxraft:local .
#
# The context is a project with a package-lock.json, whose versions the image gets, or an installed package.
# For an application of your own, change the last line to its `bin`.
ARG BASE=docker.io/library/node:22-alpine

FROM ${BASE} AS build
WORKDIR /source
COPY . .
# Docker cannot see a tarball of rxraft outside the context, so the copy that npm has installed from it takes its place.
RUN test ! -f package-lock.json || node -e ' \
    const fs = require("fs"), key = "node_modules/rxraft"; \
    const read = (file) => fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, "utf8").trim()) : {}; \
    const manifest = read("package.json"), lock = read("package-lock.json"), locked = lock.packages?.[key]; \
    const path = locked?.link ? locked.resolved : /^file:(.*)/.exec(locked?.resolved)?.[1]; \
    if (!path || (!/^(\.\.|\/|\w:)/.test(path) && fs.existsSync(path))) process.exit(); \
    if (locked.link || read("node_modules/.package-lock.json").packages?.[key]?.integrity !== locked.integrity) { \
      console.error("rxraft comes from " + path + ", which the build context lacks: copy its tarball into the project, and run npm install ./TARBALL"); \
      process.exit(1); \
    } \
    fs.rmSync(key + "/node_modules", { recursive: true, force: true }); \
    require("child_process").execSync("tar -czf ../rxraft.tgz -C node_modules rxraft"); \
    locked.resolved = "file:../rxraft.tgz"; \
    delete locked.integrity; \
    for (const it of [manifest, lock.packages[""]]) \
      for (const list of [it.dependencies, it.devDependencies, it.optionalDependencies]) \
        if (list?.rxraft) list.rxraft = locked.resolved; \
    fs.writeFileSync("package.json", JSON.stringify(manifest)); \
    fs.writeFileSync("package-lock.json", JSON.stringify(lock));'
# `npm pack` builds, by the script `prepare` or `prepack`. An installed package is built already.
RUN if [ -f package-lock.json ]; then npm ci --ignore-scripts --no-audit --no-fund; else npm pkg delete scripts; fi
RUN mkdir /package && npm pack --pack-destination /package
# The package needs its peers in production, also those that it lists for development too.
RUN node -e ' \
    const manifest = require("./package.json"); \
    for (const peer in manifest.peerDependencies) \
      if (!manifest.peerDependenciesMeta?.[peer]?.optional) delete manifest.devDependencies?.[peer]; \
    require("fs").writeFileSync("package.json", JSON.stringify(manifest));'
# The package joins the dependencies of its lockfile, with copies in place of links to local folders.
# `npm rebuild` runs their install scripts, and links each `bin`.
RUN if [ -f package-lock.json ]; then \
      npm prune --omit=dev --ignore-scripts --no-audit --no-fund && \
      home="/app/node_modules/$(node -p 'require("./package.json").name')" && \
      rm -rf node_modules/.bin && mkdir -p /app node_modules && cp -RL node_modules /app/ && mkdir -p "$home" && \
      tar -xzf /package/*.tgz --strip-components 1 -C "$home" && \
      npm rebuild --prefix /app; \
    else npm install --prefix /app --omit=dev --no-audit --no-fund /package/*.tgz; fi

FROM ${BASE}
COPY --from=build /app/node_modules /app/node_modules
RUN mkdir -p /var/lib/rxraft && chown 1000:1000 /var/lib/rxraft
# [::] takes IPv4 and IPv6, or IPv4 alone on a host without IPv6.
# Variables win over a configuration file: set one to "" if your file has that option.
# NODE_OPTIONS and MALLOC_ARENA_MAX trade processor time for memory: see docs/operate/performance.md#flags-that-save-memory.
ENV NODE_ENV=production \
    NODE_OPTIONS=--max-semi-space-size=4 \
    MALLOC_ARENA_MAX=1 \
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
