# Tests Rails' ActiveRecord: migrations and their rollback, dumping and reloading the schema, and
# models with associations.
require 'active_record'
require 'stringio'

def same(got, wanted)
  raise "got #{got.inspect}, not #{wanted.inspect}" unless got == wanted
end

class MakeShop < ActiveRecord::Migration[6.1]
  def change
    create_table :customers do |t|
      t.string :name, null: false, limit: 100, index: { unique: true }
      t.json :traits
      t.virtual :shout, type: :string, as: 'upper(`name`)', stored: true
      t.timestamps
    end
    create_table :orders, id: :bigint, comment: 'what was bought' do |t|
      t.references :customer, foreign_key: { on_delete: :cascade }
      t.decimal :price, precision: 10, scale: 2, default: 1.5
      t.text :note, size: :medium
      t.binary :picture, limit: 100
      t.datetime :sent_at, precision: 6
      t.boolean :paid, default: false, null: false
      t.index %i[customer_id price], order: { price: :desc }, name: 'by_price'
      t.check_constraint 'price > 0', name: 'price_positive'
    end
    create_join_table :customers, :orders
  end
end

class ChangeShop < ActiveRecord::Migration[6.1]
  def change
    add_column :orders, :weight, :float, after: :price
    rename_column :orders, :note, :remark
    rename_index :orders, 'by_price', 'dearest'
    change_column_null :customers, :name, true
    change_column_default :orders, :paid, from: false, to: true
    reversible do |direction|
      direction.up { change_column :customers, :name, :string, limit: 200 }
      direction.down { change_column :customers, :name, :string, limit: 100 }
    end
    add_index :orders, :remark, type: :fulltext
    rename_table :customers_orders, :favourites
  end
end

class Customer < ActiveRecord::Base
  has_many :orders
  validates :name, uniqueness: true
end

class Order < ActiveRecord::Base
  belongs_to :customer
end

def dump
  text = StringIO.new
  ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, text)
  text.string
end

def migrate
  steps = [[1, MakeShop], [2, ChangeShop]]
  first = nil
  steps.each { |_, step| first = dump if step == ChangeShop; step.migrate(:up) }
  whole = dump
  ChangeShop.migrate(:down)
  same(dump, first)
  ChangeShop.migrate(:up)
  same(dump, whole)
  database = ActiveRecord::Base.connection
  database.disable_referential_integrity { database.tables.each { |table| database.drop_table(table) } }
  eval(whole) # A Rails schema dump is Ruby code, so evaluating it loads the schema.
  same(dump, whole)
end

def use
  ann = Customer.create!(name: 'Änn', traits: { 'likes' => ['cheese', 1.5] })
  Customer.transaction do
    ann.orders.create!(price: '12.50', remark: 'a big hedgehog', sent_at: Time.utc(2024, 2, 29, 12, 0, 0.25r))
    Customer.transaction(requires_new: true) { ann.orders.create!(price: 3); raise ActiveRecord::Rollback }
  end
  same(Customer.new(name: 'änn').valid?, false)
  order = Order.includes(:customer).where(customers: { name: 'ÄNN' }).first
  same([order.price, order.paid, order.sent_at.usec, order.customer.shout], [BigDecimal('12.5'), true, 250_000, 'ÄNN'])
  same(order.customer.traits, { 'likes' => ['cheese', 1.5] })
  same(Order.where('MATCH (remark) AGAINST (?)', 'hedgehog').count, 1)
  begin
    ann.orders.create!(price: -1)
    raise 'a condition is not kept'
  rescue ActiveRecord::StatementInvalid => error
    same(error.message.include?('price_positive'), true)
  end
  Order.upsert_all([{ id: order.id, customer_id: ann.id, price: 7 }])
  same(order.reload.price, 7)
  order.with_lock { order.update!(price: 8) }
  ann.destroy
  same(Order.count, 0)
end

ActiveRecord::Migration.verbose = false
ActiveRecord::Base.establish_connection(adapter: 'mysql2', host: '127.0.0.1', port: ARGV[0].to_i, username: 'root', database: 'rails')
migrate
use
puts 'rails done'
