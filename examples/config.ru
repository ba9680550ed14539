# A Rack middleware that limits each visitor's address, with the gem redis: puma config.ru
require "ipaddr"
require "redis"

class RateLimit
  # `url` names a node, or a load balancer before the nodes.
  def initialize(app, limit, url)
    @app, @limit, @url = app, limit, url
  end

  def call(env)
    admitted, _remaining, retry_after_ms = acquire(visitor(env))
    return @app.call(env) if admitted == 1

    headers = {"content-type" => "text/plain"}
    headers["retry-after"] = [1, (retry_after_ms / 1000.0).ceil].max.to_s if retry_after_ms >= 0 # else no wait helps
    [429, headers, env["REQUEST_METHOD"] == "HEAD" ? [] : ["too many requests\n"]]
  end

  private

  # Behind a proxy, REMOTE_ADDR is the proxy's: use the address that it reports.
  def visitor(env)
    address = IPAddr.new(env["REMOTE_ADDR"].to_s).native
    address.ipv6? ? "#{address.mask(64)}/64" : address.to_s # one visitor has a whole IPv6 network
  rescue IPAddr::Error
    "-"
  end

  def acquire(key)
    # Threads that shared a connection would wait for each other's timeouts. A command that is sent again may be charged twice.
    redis = Thread.current[@url] ||= Redis.new(url: @url, timeout: 0.1, reconnect_attempts: 0)
    redis.call("BRIGADE.ACQUIRE", @limit, "KEY", key)
  rescue StandardError => error
    warn "request not limited: #{error.message}"
    [1] # fails open
  end
end

use RateLimit, "visitors", "redis://127.0.0.1:7421"
run ->(_env) { [200, {"content-type" => "text/plain"}, ["hello\n"]] }
