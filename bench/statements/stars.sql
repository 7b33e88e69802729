-- 1 a year's sales to people of some traits
SELECT g.code, avg(quantity), avg(paid) FROM star_sale s
JOIN star_day d ON d.id = s.day JOIN star_traits t ON t.id = s.traits JOIN star_good g ON g.id = s.good
WHERE year = 2023 AND household = 3 AND schooling = 2 GROUP BY 1 ORDER BY 1 LIMIT 100;

-- 2 a month's brands
SELECT brand, sum(paid) FROM star_sale s JOIN star_day d ON d.id = s.day JOIN star_good g ON g.id = s.good
WHERE year = 2024 AND month = 11 AND kind = 'kind 3' GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 20;

-- 3 weekends of three years
SELECT region, count(*), sum(profit) FROM star_sale s JOIN star_day d ON d.id = s.day JOIN star_person p ON p.id = s.person
WHERE year IN (2022, 2023, 2024) AND weekday IN (5, 6) GROUP BY 1 ORDER BY 1;

-- 4 a week
SELECT kind, sum(paid) FROM star_sale s JOIN star_day d ON d.id = s.day JOIN star_good g ON g.id = s.good
WHERE d.day BETWEEN '2024-03-04' AND '2024-03-10' GROUP BY ROLLUP (1) ORDER BY 1;

-- 5 large returns of a half year
SELECT good, sum(amount) / sum(paid) FROM star_sale s JOIN star_return r USING (good, receipt) JOIN star_day d ON d.id = s.day
WHERE year = 2022 AND month <= 6 AND amount > 2490 GROUP BY 1 ORDER BY 1;

-- 6 what was not returned
SELECT count(*), sum(paid) FROM star_sale s JOIN star_day d ON d.id = s.day LEFT JOIN star_return r USING (good, receipt)
WHERE year = 2025 AND r.good IS NULL;

-- 7 people of one region who bought in a quarter
SELECT count(*) FROM star_person p WHERE region = 7
  AND EXISTS (SELECT FROM star_sale s JOIN star_day d ON d.id = s.day WHERE s.person = p.id AND year = 2025 AND month <= 3);

-- 8 one year beside the one before
WITH yearly AS (
  SELECT name, mail, year, sum(paid) total FROM star_sale s JOIN star_day d ON d.id = s.day JOIN star_person p ON p.id = s.person
  GROUP BY 1, 2, 3)
SELECT name, a.total, b.total FROM yearly a JOIN yearly b USING (name, mail)
WHERE a.year = 2023 AND b.year = 2025 AND b.total > a.total ORDER BY 1 LIMIT 100;

-- 9 three months side by side
WITH monthly AS (SELECT brand, date_trunc('month', d.day::timestamp) AS month, sum(profit) total
  FROM star_sale s JOIN star_day d ON d.id = s.day JOIN star_good g ON g.id = s.good GROUP BY 1, 2)
SELECT a.brand, a.total, b.total, c.total FROM monthly a
LEFT JOIN monthly b ON b.brand = a.brand AND b.month = '2024-02-01' LEFT JOIN monthly c ON c.brand = a.brand AND c.month = '2024-03-01'
WHERE a.month = '2024-01-01' ORDER BY 1;

-- 10 ranks within kinds
SELECT * FROM (
  SELECT kind, brand, rank() OVER (PARTITION BY kind ORDER BY sum(profit) DESC) FROM star_sale s
  JOIN star_day d ON d.id = s.day JOIN star_good g ON g.id = s.good WHERE year = 2021 GROUP BY 1, 2) ranked
WHERE rank <= 3 ORDER BY 1, 3, 2;
