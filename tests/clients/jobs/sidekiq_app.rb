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
  case ARGV[0]
  when "fill"
    RecordJob.perform_bulk(Array.new(Integer(ARGV[1])) { |number| [number] })
  when "size"
    puts Sidekiq::Queue.new.size
  when "empty"
    Sidekiq::Queue.new.clear
  else
    abort "unknown action: #{ARGV[0]}"
  end
end
