# A Sidekiq application with default settings; job_libraries.py describes its actions and its environment.

require "sidekiq"
require "sidekiq/api"

class RecordJob
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch("DONE_FILE"), "#{number}\n", mode: "a")
  end
end

if $PROGRAM_NAME == __FILE__
  Sidekiq.logger.level = Logger::WARN # Sidekiq 7 logs its connection to standard output
  ARGV.map(&:split).each do |action, count|
    case action
    when "fill"
      RecordJob.perform_bulk(Array.new(Integer(count)) { |number| [number] })
    when "size"
      puts Sidekiq::Queue.new.size
    when "empty"
      Sidekiq::Queue.new.clear
    else
      abort "unknown action: #{action}"
    end
  end
end
