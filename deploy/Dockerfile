# One program and the public TLS roots; scripts/image lays out what is copied here.
FROM scratch
ARG TARGETARCH
COPY ${TARGETARCH}/ /
COPY roots.crt /etc/ssl/certs/ca-certificates.crt
COPY --chown=65532:65532 data /data
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
USER 65532:65532
VOLUME /data
EXPOSE 7420 7420/udp 7421 7422
HEALTHCHECK --interval=10s --timeout=3s --start-period=30s CMD ["/brigade", "health"]
ENTRYPOINT ["/brigade"]
# This exits, and names the flags that protect or open its ports. Whole commands: docs/install.md.
CMD ["node", "--data", "/data", "--redis", "[::]:7421", "--http", "[::]:7422"]
