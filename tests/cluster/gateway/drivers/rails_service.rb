# A small web service on ActiveRecord: ruby rails_service.rb PORT. Each request stores a row.
require "logger"
require "active_record"
require "socket"

ActiveRecord::Base.establish_connection(adapter: "postgresql", database: ENV["PGDATABASE"])
class Item < ActiveRecord::Base; end

def answer
  Item.find(Item.create!(v: 1).id)
  "200 OK\r\n\r\nok"
rescue ActiveRecord::ActiveRecordError => e
  "500 Failed\r\n\r\n#{e.class} #{e.message}"
ensure
  ActiveRecord::Base.connection_handler.clear_active_connections! # as Rails does after a request
end

server = TCPServer.new("127.0.0.1", Integer(ARGV[0]))
loop do
  client = server.accept
  client.gets("\r\n\r\n")
  client.write("HTTP/1.0 #{answer}")
  client.close
end
