# Build from the repository root: docker build -t bellwether -f deploy/Dockerfile .
FROM node:22-bookworm-slim AS build
WORKDIR /build
COPY . .
RUN npm ci --ignore-scripts && npm run build && npm prune --omit=dev --ignore-scripts

FROM node:22-bookworm-slim
# tini runs as PID 1, because Node as PID 1 would ignore a SIGTERM that arrives before its signal handler is installed.
# curl is used by the container health check, which requests /readyz.
RUN apt-get update \
  && apt-get install -y --no-install-recommends curl tini \
  && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 10001 --no-create-home bellwether \
  && install -d -o bellwether /data \
  && ln -s /opt/bellwether/bin/bellwether /usr/local/bin/bellwether
WORKDIR /opt/bellwether
COPY --from=build /build/package.json ./
COPY --from=build /build/bin bin
COPY --from=build /build/dist dist
COPY --from=build /build/gen/descriptors.binpb gen/
COPY --from=build /build/node_modules node_modules
ENV NODE_ENV=production BELLWETHER_DATA=/data BELLWETHER_REQUIRE_TLS=true
VOLUME /data
USER 10001
ENTRYPOINT ["tini", "--", "bellwether"]
CMD ["serve"]
