/* tpch_queries.c: 22 queries that are modelled on revision 3 of the TPC-H specification.
 *
 * They have the specification's parameters for validation. Each must also run in SQLite, which
 * computes the right answers (tpch_reference.c). They therefore use no INTERVAL, IF or LEFT, divide
 * no two integers, and order their rows completely.
 */
#include "bench/workloads/tpch.h"

const char *const tpch_queries[TPCH_QUERY_COUNT] = {
    /* 1: pricing summary */
    "SELECT returned, status, SUM(amount), SUM(price), SUM(price * (1 - discount)), SUM(price * "
    "(1 - discount) * (1 + tax)), AVG(amount), AVG(price), AVG(discount), COUNT(*) FROM line "
    "WHERE shipped <= '1998-09-02' GROUP BY returned, status ORDER BY returned, status",
    /* 2: minimum cost supplier */
    "SELECT s.balance, s.name, n.name, p.id, p.maker FROM part p JOIN stock k ON k.part = p.id "
    "JOIN supplier s ON s.id = k.supplier JOIN nation n ON n.id = s.nation JOIN region r ON r.id "
    "= n.region WHERE p.size = 15 AND p.kind LIKE '%BRASS' AND r.name = 'EUROPE' AND k.cost = "
    "(SELECT MIN(k2.cost) FROM stock k2 JOIN supplier s2 ON s2.id = k2.supplier JOIN nation n2 ON "
    "n2.id = s2.nation JOIN region r2 ON r2.id = n2.region WHERE k2.part = p.id AND r2.name = "
    "'EUROPE') ORDER BY s.balance DESC, n.name, s.name, p.id LIMIT 100",
    /* 3: shipping priority */
    "SELECT l.orders, SUM(l.price * (1 - l.discount)) AS revenue, o.day FROM customer c, orders "
    "o, line l WHERE c.segment = 'BUILDING' AND c.id = o.customer AND l.orders = o.id AND o.day < "
    "'1995-03-15' AND l.shipped > '1995-03-15' GROUP BY l.orders, o.day ORDER BY revenue DESC, "
    "o.day, l.orders LIMIT 10",
    /* 4: order priority checking */
    "SELECT priority, COUNT(*) FROM orders o WHERE day >= '1993-07-01' AND day < '1993-10-01' AND "
    "EXISTS (SELECT * FROM line l WHERE l.orders = o.id AND l.promised < l.received) GROUP BY "
    "priority ORDER BY priority",
    /* 5: local supplier volume */
    "SELECT n.name, SUM(l.price * (1 - l.discount)) AS revenue FROM customer c, orders o, line l, "
    "supplier s, nation n, region r WHERE c.id = o.customer AND l.orders = o.id AND l.supplier = "
    "s.id AND c.nation = s.nation AND s.nation = n.id AND n.region = r.id AND r.name = 'ASIA' "
    "AND o.day >= '1994-01-01' AND o.day < '1995-01-01' GROUP BY n.name ORDER BY revenue DESC, "
    "n.name",
    /* 6: forecasting revenue change */
    "SELECT SUM(price * discount) FROM line WHERE shipped >= '1994-01-01' AND shipped < "
    "'1995-01-01' AND discount BETWEEN 0.05 AND 0.07 AND amount < 24",
    /* 7: volume shipping */
    "SELECT giver, taker, y, SUM(volume) FROM (SELECT n1.name AS giver, n2.name AS taker, "
    "YEAR(l.shipped) AS y, l.price * (1 - l.discount) AS volume FROM supplier s, line l, orders "
    "o, customer c, nation n1, nation n2 WHERE s.id = l.supplier AND o.id = l.orders AND c.id = "
    "o.customer AND s.nation = n1.id AND c.nation = n2.id AND ((n1.name = 'FRANCE' AND n2.name = "
    "'GERMANY') OR (n1.name = 'GERMANY' AND n2.name = 'FRANCE')) AND l.shipped BETWEEN "
    "'1995-01-01' AND '1996-12-31') AS trade GROUP BY giver, taker, y ORDER BY giver, taker, y",
    /* 8: national market share */
    "SELECT y, SUM(CASE WHEN nation = 'BRAZIL' THEN volume ELSE 0.0 END) / SUM(volume) FROM "
    "(SELECT YEAR(o.day) AS y, l.price * (1 - l.discount) AS volume, n2.name AS nation FROM part "
    "p, supplier s, line l, orders o, customer c, nation n1, nation n2, region r WHERE p.id = "
    "l.part AND s.id = l.supplier AND l.orders = o.id AND o.customer = c.id AND c.nation = n1.id "
    "AND n1.region = r.id AND r.name = 'AMERICA' AND s.nation = n2.id AND o.day BETWEEN "
    "'1995-01-01' AND '1996-12-31' AND p.kind = 'ECONOMY ANODIZED STEEL') AS sold GROUP BY y "
    "ORDER BY y",
    /* 9: product type profit */
    "SELECT nation, y, SUM(gain) FROM (SELECT n.name AS nation, YEAR(o.day) AS y, l.price * (1 - "
    "l.discount) - k.cost * l.amount AS gain FROM part p, supplier s, line l, stock k, orders o, "
    "nation n WHERE s.id = l.supplier AND k.supplier = l.supplier AND k.part = l.part AND p.id = "
    "l.part AND o.id = l.orders AND s.nation = n.id AND p.name LIKE '%green%') AS g GROUP BY "
    "nation, y ORDER BY nation, y DESC",
    /* 10: returned items */
    "SELECT c.id, c.name, SUM(l.price * (1 - l.discount)) AS revenue, c.balance, n.name FROM "
    "customer c, orders o, line l, nation n WHERE c.id = o.customer AND l.orders = o.id AND o.day "
    ">= '1993-10-01' AND o.day < '1994-01-01' AND l.returned = 'R' AND c.nation = n.id GROUP BY "
    "c.id, c.name, c.balance, n.name ORDER BY revenue DESC, c.id LIMIT 20",
    /* 11: important stock */
    "SELECT k.part, SUM(k.cost * k.amount) AS value FROM stock k, supplier s, nation n WHERE "
    "k.supplier = s.id AND s.nation = n.id AND n.name = 'GERMANY' GROUP BY k.part HAVING "
    "SUM(k.cost * k.amount) > (SELECT SUM(k.cost * k.amount) * 0.001 FROM stock k, supplier s, "
    "nation n WHERE k.supplier = s.id AND s.nation = n.id AND n.name = 'GERMANY') ORDER BY value "
    "DESC, k.part",
    /* 12: shipping modes and order priority */
    "SELECT l.way, SUM(CASE WHEN o.priority IN ('1-URGENT', '2-HIGH') THEN 1 ELSE 0 END), "
    "SUM(CASE WHEN o.priority NOT IN ('1-URGENT', '2-HIGH') THEN 1 ELSE 0 END) FROM orders o, "
    "line l WHERE o.id = l.orders AND l.way IN ('MAIL', 'SHIP') AND l.promised < l.received AND "
    "l.shipped < l.promised AND l.received >= '1994-01-01' AND l.received < '1995-01-01' GROUP BY "
    "l.way ORDER BY l.way",
    /* 13: customer distribution */
    "SELECT n, COUNT(*) AS customers FROM (SELECT c.id, COUNT(o.id) AS n FROM customer c LEFT "
    "JOIN orders o ON c.id = o.customer AND o.note NOT LIKE '%special%requests%' GROUP BY c.id) "
    "AS d GROUP BY n ORDER BY customers DESC, n DESC",
    /* 14: promotion effect */
    "SELECT 100.0 * SUM(CASE WHEN p.kind LIKE 'PROMO%' THEN l.price * (1 - l.discount) ELSE 0 "
    "END) / SUM(l.price * (1 - l.discount)) FROM line l, part p WHERE l.part = p.id AND l.shipped "
    ">= '1995-09-01' AND l.shipped < '1995-10-01'",
    /* 15: top supplier */
    "WITH revenue AS (SELECT supplier, SUM(price * (1 - discount)) AS total FROM line WHERE "
    "shipped >= '1996-01-01' AND shipped < '1996-04-01' GROUP BY supplier) SELECT s.id, s.name, "
    "total FROM supplier s, revenue WHERE s.id = supplier AND total = (SELECT MAX(total) FROM "
    "revenue) ORDER BY s.id",
    /* 16: parts and suppliers */
    "SELECT p.brand, p.kind, p.size, COUNT(DISTINCT k.supplier) AS n FROM stock k, part p WHERE "
    "p.id = k.part AND p.brand <> 'Brand#45' AND p.kind NOT LIKE 'MEDIUM POLISHED%' AND p.size IN "
    "(49, 14, 23, 45, 19, 3, 36, 9) AND k.supplier NOT IN (SELECT id FROM supplier WHERE note "
    "LIKE '%complaints%') GROUP BY p.brand, p.kind, p.size ORDER BY n DESC, p.brand, p.kind, "
    "p.size",
    /* 17: small-quantity orders */
    "SELECT SUM(l.price) / 7.0 FROM line l, part p WHERE p.id = l.part AND p.brand = 'Brand#23' "
    "AND p.box = 'MED BOX' AND 5 * l.amount < (SELECT AVG(l2.amount) FROM line l2 WHERE l2.part = "
    "p.id)",
    /* 18: large volume customers */
    "SELECT c.name, c.id, o.id, o.day, o.total, SUM(l.amount) FROM customer c, orders o, line l "
    "WHERE o.id IN (SELECT orders FROM line GROUP BY orders HAVING SUM(amount) > 250) AND c.id = "
    "o.customer AND o.id = l.orders GROUP BY c.name, c.id, o.id, o.day, o.total ORDER BY o.total "
    "DESC, o.day, o.id LIMIT 100",
    /* 19: discounted revenue */
    "SELECT SUM(l.price * (1 - l.discount)) FROM line l, part p WHERE (p.id = l.part AND p.brand "
    "= 'Brand#12' AND p.box IN ('SM CASE', 'SM BOX') AND l.amount BETWEEN 1 AND 11 AND p.size "
    "BETWEEN 1 AND 5 AND l.way IN ('AIR', 'REG AIR')) OR (p.id = l.part AND p.brand = 'Brand#23' "
    "AND p.box IN ('MED BAG', 'MED BOX') AND l.amount BETWEEN 10 AND 20 AND p.size BETWEEN 1 AND "
    "10 AND l.way IN ('AIR', 'REG AIR')) OR (p.id = l.part AND p.brand = 'Brand#34' AND p.box IN "
    "('LG CASE', 'LG BOX') AND l.amount BETWEEN 20 AND 30 AND p.size BETWEEN 1 AND 15 AND l.way "
    "IN ('AIR', 'REG AIR'))",
    /* 20: potential part promotion */
    "SELECT s.name FROM supplier s, nation n WHERE s.id IN (SELECT k.supplier FROM stock k WHERE "
    "k.part IN (SELECT id FROM part WHERE name LIKE 'forest%') AND k.amount > (SELECT 0.5 * "
    "SUM(l.amount) FROM line l WHERE l.part = k.part AND l.supplier = k.supplier AND l.shipped >= "
    "'1994-01-01' AND l.shipped < '1995-01-01')) AND s.nation = n.id AND n.name = 'CANADA' ORDER "
    "BY s.name",
    /* 21: suppliers that kept orders waiting */
    "SELECT s.name, COUNT(*) AS waits FROM supplier s, line l, orders o, nation n WHERE s.id = "
    "l.supplier AND o.id = l.orders AND o.status = 'F' AND l.received > l.promised AND EXISTS "
    "(SELECT * FROM line l2 WHERE l2.orders = l.orders AND l2.supplier <> l.supplier) AND NOT "
    "EXISTS (SELECT * FROM line l3 WHERE l3.orders = l.orders AND l3.supplier <> l.supplier AND "
    "l3.received > l3.promised) AND s.nation = n.id AND n.name = 'SAUDI ARABIA' GROUP BY s.name "
    "ORDER BY waits DESC, s.name LIMIT 100",
    /* 22: global sales opportunity */
    "SELECT code, COUNT(*), SUM(balance) FROM (SELECT SUBSTR(phone, 1, 2) AS code, balance FROM "
    "customer c WHERE SUBSTR(phone, 1, 2) IN ('13', '31', '23', '29', '30', '18', '17') AND "
    "balance > (SELECT AVG(balance) FROM customer WHERE balance > 0 AND SUBSTR(phone, 1, 2) IN "
    "('13', '31', '23', '29', '30', '18', '17')) AND NOT EXISTS (SELECT * FROM orders o WHERE "
    "o.customer = c.id)) AS x GROUP BY code ORDER BY code",
};
