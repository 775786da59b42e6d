# A Sidekiq worker that also enqueues its jobs; test_sentinel.py describes the environment.
#
# Sidekiq fetches with BRPOP, which loses a job together with its reply, as it does on Redis. The writes that must
# survive are therefore jobs in a queue that no worker reads.

require "sidekiq"

$stdout.sync = true

def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

class ReportJob
  include Sidekiq::Worker

  def perform(began)
    $stdout.write("worked #{began} #{now}\n")
  end
end

def enqueue_forever
  0.step do |number|
    begin
      ReportJob.set(queue: "kept").perform_async(number)
      $stdout.write("written #{number}\n")
      ReportJob.perform_async(now)
    rescue StandardError => error
      $stdout.write("failed #{error}\n")
    end
    sleep 0.05
  end
end

Sidekiq.configure_server do |config|
  sentinels = ENV.fetch("SENTINEL_PORTS").split.map { |port| {host: "127.0.0.1", port: Integer(port)} }
  config.redis = {url: "redis://mymaster", sentinels: sentinels, role: :master, network_timeout: 0.3}
  config.logger.level = Logger::WARN
  config.on(:startup) { Thread.new { enqueue_forever } }
end
