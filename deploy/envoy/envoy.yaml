# An Envoy that asks Brigade about each request. Tried with Envoy 1.40: docs/envoy.md goes through it.
static_resources:
  listeners:
    - name: front
      address: {socket_address: {address: 127.0.0.1, port_value: 10000}}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: front
                route_config:
                  virtual_hosts:
                    - name: all
                      domains: ["*"]
                      routes:
                        - match: {prefix: /}
                          route:
                            cluster: upstream
                            # What Brigade is told of a request: keys and values that its rules know.
                            rate_limits:
                              - actions: [{generic_key: {descriptor_key: route, descriptor_value: all}}]
                              - actions: [{request_headers: {header_name: x-customer, descriptor_key: client}}]
                          # The filter adds its headers beside those that the service sends.
                          response_headers_to_remove: [x-ratelimit-limit, x-ratelimit-remaining, x-ratelimit-reset]
                http_filters:
                  - name: envoy.filters.http.ratelimit
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ratelimit.v3.RateLimit
                      domain: edge
                      timeout: 0.1s                             # 20 ms unless it is said here
                      failure_mode_deny: false                  # no answer in time: the request passes
                      enable_x_ratelimit_headers: DRAFT_VERSION_03
                      rate_limit_service:
                        transport_api_version: V3
                        grpc_service: {envoy_grpc: {cluster_name: brigade}}
                  - name: envoy.filters.http.router
                    typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}
  clusters:
    - name: upstream
      load_assignment:
        cluster_name: upstream
        endpoints: [{lb_endpoints: [{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9000}}}}]}]
    # All nodes: any of them answers for the whole cluster.
    - name: brigade
      connect_timeout: 0.25s
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: {http2_protocol_options: {}}
      # Without no_traffic_interval the second check comes after a minute: until then a third of the calls
      # would go to a node that has died.
      health_checks:
        - timeout: 1s
          interval: 1s
          no_traffic_interval: 1s
          unhealthy_threshold: 1
          healthy_threshold: 1
          grpc_health_check: {service_name: ratelimit}
      load_assignment:
        cluster_name: brigade
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 7423}}}
              - endpoint: {address: {socket_address: {address: 127.0.0.2, port_value: 7423}}}
              - endpoint: {address: {socket_address: {address: 127.0.0.3, port_value: 7423}}}
