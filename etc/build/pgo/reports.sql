-- Reports on the tables of `tessera bench tpcc`, which train the code for scans, joins and aggregates.
SELECT ol_number, COUNT(*), SUM(ol_amount * ol_quantity), AVG(ol_amount - 1), MAX(ol_delivery_d)
FROM order_line WHERE ol_quantity BETWEEN 2 AND 8 GROUP BY ol_number;

SELECT c_credit, LEFT(c_state, 1), COUNT(DISTINCT c_last), SUM(c_balance * (1 - c_discount))
FROM customer WHERE c_data NOT LIKE '%ab%' AND c_since > '2000-01-01' GROUP BY 1, 2 ORDER BY 1, 2;

SELECT ol_w_id, ol_d_id, ol_o_id, SUM(ol_amount) AS total
FROM order_line GROUP BY 1, 2, 3 HAVING total > 100 ORDER BY total DESC LIMIT 20;

SELECT i_name, SUM(i_price * ol_quantity) AS revenue
FROM item JOIN order_line ON ol_i_id = i_id WHERE i_price > 60 GROUP BY i_name ORDER BY revenue DESC LIMIT 50;

SELECT c_last, YEAR(o_entry_d), SUM(CASE WHEN o_carrier_id IN (1, 2, 3) THEN ol_amount ELSE 0 END)
FROM customer
JOIN orders ON o_w_id = c_w_id AND o_d_id = c_d_id AND o_c_id = c_id
JOIN order_line ON ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id
WHERE c_credit = 'BC' GROUP BY 1, 2;

SELECT o_ol_cnt, COUNT(no_o_id)
FROM orders LEFT JOIN new_order ON no_w_id = o_w_id AND no_d_id = o_d_id AND no_o_id = o_id GROUP BY o_ol_cnt;

SELECT COUNT(*) FROM item
WHERE i_price > (SELECT AVG(i_price) FROM item) AND NOT EXISTS (SELECT 1 FROM order_line WHERE ol_i_id = i_id);

SELECT DISTINCT c_city FROM customer WHERE c_w_id = 1 AND c_d_id < 6 ORDER BY c_city;

SELECT h_c_id, RANK() OVER (PARTITION BY h_w_id, h_d_id ORDER BY h_amount DESC) FROM history;
