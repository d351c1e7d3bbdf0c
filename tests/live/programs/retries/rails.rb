# Runs the examples for Rails of docs/developing/frameworks.md. clients/test_retries.py describes the dialogue.
require 'active_record'
require 'yaml'
require './retrying'

def ask(prompt)
  puts prompt
  $stdin.readline.chomp
end

$stdout.sync = true
ActiveRecord::Base.establish_connection(YAML.load_file('database.yml')['production'])
loop do
  retrying_transaction do
    statement = ask('begun')
    until statement.empty?
      ActiveRecord::Base.connection.execute(statement)
      statement = ask('executed')
    end
  end
  puts 'committed'
end
