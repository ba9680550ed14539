# Builds the image from source: docs/install.md. deploy/Dockerfile makes the same image from a finished release.
ARG BASE=debian:12
ARG MICROMAMBA=mambaorg/micromamba:2
FROM ${MICROMAMBA} AS micromamba

FROM ${BASE} AS build
COPY --from=micromamba /bin/micromamba /usr/local/bin/
WORKDIR /brigade
COPY scripts scripts
RUN scripts/toolchains && scripts/setup
COPY . .
RUN cmake --preset dist && cmake --build --preset dist && cmake --install build/dist --strip --prefix /out \
    && mkdir /out/data && cat /usr/share/ca-certificates/mozilla/*.crt >/out/roots.crt

FROM scratch
COPY --from=build /out/bin/brigade /out/share/doc/brigade/LICENSE /out/share/doc/brigade/THIRD_PARTY /
COPY --from=build /out/roots.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build --chown=65532:65532 /out/data /data
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
USER 65532:65532
VOLUME /data
EXPOSE 7420 7420/udp 7421 7422
HEALTHCHECK --interval=10s --timeout=3s --start-period=30s CMD ["/brigade", "health"]
ENTRYPOINT ["/brigade"]
# This exits, and names the flags that protect or open its ports. Whole commands: docs/install.md.
CMD ["node", "--data", "/data", "--redis", "[::]:7421", "--http", "[::]:7422"]
