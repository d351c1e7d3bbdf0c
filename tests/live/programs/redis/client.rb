# client.rb PORT USER PASSWORD: uses a Redis server with redis-rb, as an application would.
require "redis"

def expect(actual, expected)
  raise "expected #{expected.inspect}, got #{actual.inspect}" unless actual == expected
end

port, username, password = ARGV
client = Redis.new(host: "127.0.0.1", port: port.to_i, username: username, password: password, id: "ruby")
expect client.set("a", 1, ex: 100, nx: true), true
expect client.getset("a", 2), "1"
expect client.ttl("a"), -1
expect client.mapped_mget("a", "missing"), { "a" => "2", "missing" => nil }
client.mapped_hmset("user", name: "Ada", score: 1)
expect client.hincrbyfloat("user", "score", 0.25), 1.25
expect client.hgetall("user"), { "name" => "Ada", "score" => "1.25" }
expect client.pipelined { |pipeline| 300.times { |i| pipeline.incrby("key:#{i}", i) } }, (0...300).to_a
expect client.scan_each(match: "key:*").to_a.uniq.size, 300
expect client.watch("a") { client.multi { |transaction| transaction.incr("a"); transaction.exists?("user") } }, [3, true]
