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
# A cluster of one, open to whoever reaches the container. A real one: docs/install.md.
CMD ["node", "--data", "/data", "--redis", "[::]:7421", "--http", "[::]:7422", "--insecure"]
