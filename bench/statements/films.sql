-- 1 production notes of listed films: 5 tables
SELECT min(ff.note), min(f.title), min(f.year) FROM firm_kind k, fact_kind fk, film_firm ff, score s, film f
WHERE k.name = 'production' AND fk.name = 'top list' AND ff.note NOT LIKE '%(television)%'
  AND (ff.note LIKE '%(co-production)%' OR ff.note LIKE '%(presents)%')
  AND k.id = ff.kind AND f.id = ff.film AND f.id = s.film AND ff.film = s.film AND fk.id = s.kind;
-- or: 'top list' => 'bottom list' AND f.year BETWEEN 2005 AND 2010
-- or: 'top list' => 'votes' AND f.year > 2010
-- or: k.name = 'production' => k.name <> 'other' | = 'top list' => LIKE '%list'

-- 2 films of a country's firms with a word: 5 tables
SELECT min(f.title) FROM firm c, word w, film_firm ff, film_word fw, film f
WHERE c.country = 'de' AND w.word = 'character-name-in-title' AND c.id = ff.firm AND ff.film = f.id AND f.id = fw.film
  AND fw.word = w.id AND ff.film = fw.film;
-- or: 'de' => 'us'
-- or: 'de' => 'sm'
-- or: = 'character-name-in-title' => LIKE 'an%'

-- 3 sequels in some languages: 4 tables, IN
SELECT min(f.title) FROM word w, fact a, film_word fw, film f
WHERE w.word LIKE '%sequel%' AND a.value IN ('Swedish', 'Danish', 'German', 'English') AND f.year > 2005
  AND f.id = a.film AND f.id = fw.film AND fw.film = a.film AND w.id = fw.word;
-- or: 'Swedish', 'Danish', 'German', 'English' => 'Hindi' | > 2005 => > 2017
-- or: '%sequel%' => '%qui%' | > 2005 => > 1950

-- 4 well rated sequels: text compared as text
SELECT min(s.value), min(f.title) FROM fact_kind fk, word w, score s, film_word fw, film f
WHERE fk.name = 'score' AND w.word LIKE '%sequel%' AND s.value > '5.0' AND f.year > 2005
  AND f.id = s.film AND f.id = fw.film AND fw.film = s.film AND w.id = fw.word AND fk.id = s.kind;
-- or: '5.0' => '9.0' | > 2005 => > 2010
-- or: '5.0' => '2.0' | '%sequel%' => '%-1%'

-- 5 theatrical releases in some languages
SELECT min(f.title) FROM firm_kind k, fact_kind fk, film_firm ff, fact a, film f
WHERE k.name = 'production' AND ff.note LIKE '%(theatrical)%' AND ff.note LIKE '%(fr)%'
  AND a.value IN ('Swedish', 'Danish', 'German', 'French') AND f.year > 2005
  AND f.id = ff.film AND f.id = a.film AND ff.film = a.film AND k.id = ff.kind AND fk.id = a.kind;
-- or: '%(fr)%' => '%(us)%' | > 2005 => = 1994
-- or: ff.note LIKE '%(theatrical)%' => ff.note NOT LIKE '%(television)%' | '%(fr)%' => '%(us)%' | > 2005 => > 1950

-- 6 who played in films with a word: a name's pattern
SELECT min(w.word), min(p.name), min(f.title) FROM part r, word w, film_word fw, person p, film f
WHERE w.word = 'superhero' AND p.name LIKE '%Anber%' AND f.year > 2010
  AND w.id = fw.word AND f.id = fw.film AND f.id = r.film AND r.film = fw.film AND p.id = r.person;
-- or: = 'superhero' => IN ('superhero', 'sequel', 'violence', 'revenge') | > 2010 => > 2017
-- or: '%Anber%' => '%Anber%, Jo%' | > 2010 => > 1950
-- or: = 'superhero' => LIKE '%a%' | '%Anber%' => 'Anberchi, A%'
-- or: = 'superhero' => LIKE '%-77'
-- or: = 'superhero' => IN ('superhero', 'sequel', 'violence', 'revenge') | p.name LIKE '%Anber%' => true

-- 7 lives of people in films that others refer to: 8 tables
SELECT min(p.name), min(f.title) FROM other_name o, part r, fact_kind fk, link_kind lk, link l, person p, life i, film f
WHERE o.name LIKE '%a%' AND fk.name = 'short life' AND lk.name = 'features' AND p.name BETWEEN 'A' AND 'F'
  AND (p.gender = 'm' OR (p.gender = 'f' AND p.name LIKE 'B%')) AND i.note = 'Volker' AND f.year BETWEEN 1980 AND 1995
  AND p.id = o.person AND p.id = i.person AND r.person = p.id AND f.id = r.film AND l.other = f.id AND lk.id = l.kind
  AND fk.id = i.kind AND i.person = o.person AND i.person = r.person AND o.person = r.person AND r.film = l.other;
-- or: p.name BETWEEN 'A' AND 'F' => p.name LIKE 'D%' | AND 1995 => AND 1984
-- or: = 'features' => IN ('features', 'refers to', 'spoofs') | = 'Volker' => IS NOT NULL | AND 1995 => AND 2015

-- 8 voices in a country's films: 7 tables
SELECT min(o.name), min(f.title) FROM other_name o, part r, firm c, film_firm ff, person p, role q, film f
WHERE r.note = '(voice: English version)' AND c.country = 'jp' AND ff.note LIKE '%(jp)%' AND ff.note NOT LIKE '%(us)%'
  AND p.name LIKE '%Yo%' AND p.name NOT LIKE '%Yu%' AND q.name = 'actress'
  AND o.person = p.id AND p.id = r.person AND r.film = f.id AND f.id = ff.film AND ff.firm = c.id AND r.role = q.id
  AND o.person = r.person AND r.film = ff.film;
-- or: q.name = 'actress' => q.name = 'actress' AND f.year BETWEEN 2006 AND 2007 AND (f.title LIKE 'An%' OR f.title LIKE 'Da%')
-- or: r.note = '(voice: English version)' => true | ff.note LIKE '%(jp)%' => true | p.name LIKE '%Yo%' => true | 'actress' => 'writer'
-- or: r.note = '(voice: English version)' => true | p.name LIKE '%Yo%' => true | 'actress' => 'costumes'

-- 9 characters with a voice: 8 tables
SELECT min(o.name), min(ch.name), min(f.title) FROM other_name o, character ch, part r, firm c, film_firm ff, person p, role q, film f
WHERE r.note IN ('(voice)', '(voice: English version)') AND c.country = 'us' AND ff.note LIKE '%(us)%' AND p.gender = 'f'
  AND p.name LIKE '%An%' AND q.name = 'actress' AND f.year BETWEEN 2005 AND 2015
  AND r.film = f.id AND f.id = ff.film AND r.film = ff.film AND ff.firm = c.id AND r.role = q.id AND p.id = r.person
  AND ch.id = r.character AND o.person = p.id AND o.person = r.person;
-- or: '%An%' => '%Anga%' | 2005 AND 2015 => 2007 AND 2010
-- or: ff.note LIKE '%(us)%' => true | f.year BETWEEN 2005 AND 2015 => true
-- or: ff.note LIKE '%(us)%' => true | p.name LIKE '%An%' => true

-- 10 uncredited characters: 7 tables, one kind unrestricted
SELECT min(ch.name), min(f.title) FROM character ch, part r, firm c, firm_kind k, film_firm ff, role q, film f
WHERE r.note LIKE '%(uncredited)%' AND c.country = 'se' AND q.name = 'actor' AND f.year > 2000
  AND f.id = ff.film AND f.id = r.film AND r.film = ff.film AND ch.id = r.character AND q.id = r.role AND c.id = ff.firm
  AND k.id = ff.kind;
-- or: '%(uncredited)%' => '%(producer)%' | > 2000 => > 2017
-- or: 'se' => 'us' | q.name = 'actor' => true

-- 11 firms of linked films: 8 tables
SELECT min(c.name), min(lk.name), min(f.title) FROM firm c, firm_kind k, word w, link_kind lk, film_firm ff, film_word fw, link l, film f
WHERE c.country <> 'pl' AND (c.name LIKE '%Film%' OR c.name LIKE '%Pictures%') AND k.name = 'production' AND w.word = 'sequel'
  AND lk.name LIKE '%follow%' AND ff.note IS NULL AND f.year BETWEEN 1950 AND 2018
  AND lk.id = l.kind AND l.film = f.id AND f.id = fw.film AND fw.word = w.id AND f.id = ff.film AND ff.kind = k.id
  AND ff.firm = c.id AND l.film = fw.film AND l.film = ff.film AND fw.film = ff.film;
-- or: f.year BETWEEN 1950 AND 2018 => f.year = 2019 AND f.title LIKE '%mo%'
-- or: k.name = 'production' => k.name <> 'production' | lk.name LIKE '%follow%' => true | IS NULL => IS NOT NULL
-- or: w.word = 'sequel' => w.word LIKE '%e%' | IS NULL => IS NOT NULL

-- 12 firms of good dramas: 8 tables, two of them read for kinds
SELECT min(c.name), min(s.value), min(f.title) FROM firm c, firm_kind k, fact_kind fk1, fact_kind fk2, film_firm ff, fact a, score s, film f
WHERE c.country = 'us' AND k.name = 'production' AND fk1.name = 'genre' AND fk2.name = 'score' AND a.value IN ('Drama', 'Horror')
  AND s.value > '8.0' AND f.year BETWEEN 2005 AND 2008
  AND f.id = a.film AND f.id = s.film AND a.kind = fk1.id AND s.kind = fk2.id AND f.id = ff.film AND k.id = ff.kind
  AND c.id = ff.firm AND ff.film = a.film AND ff.film = s.film AND a.film = s.film;
-- or: 'genre' => 'budget' | 'score' => 'bottom list' | a.value IN ('Drama', 'Horror') => true | '8.0' => '1' | AND 2008 => AND 2019
-- or: 'Drama', 'Horror' => 'Drama', 'Horror', 'Western', 'Family' | '8.0' => '6.0' | 2005 AND 2008 => 2000 AND 2019

-- 13 scores of a country's features: 9 tables
SELECT min(a.value), min(s.value), min(f.title)
FROM firm c, firm_kind k, fact_kind fk1, fact_kind fk2, film_kind fk, film_firm ff, fact a, score s, film f
WHERE c.country = 'de' AND k.name = 'production' AND fk1.name = 'score' AND fk2.name = 'release' AND fk.name = 'feature'
  AND a.film = f.id AND fk2.id = a.kind AND fk.id = f.kind AND ff.film = f.id AND c.id = ff.firm AND k.id = ff.kind
  AND s.film = f.id AND fk1.id = s.kind AND s.film = a.film AND s.film = ff.film AND a.film = ff.film;
-- or: 'de' => 'us' AND (f.title LIKE '%Champion%' OR f.title LIKE '%Loser%')
-- or: 'de' => 'us' AND f.title LIKE 'Chida%'
-- or: 'de' => 'us'

-- 14 dark films of some countries: 8 tables
SELECT min(s.value), min(f.title) FROM fact_kind fk1, fact_kind fk2, word w, film_kind fk, fact a, score s, film_word fw, film f
WHERE fk1.name = 'country' AND fk2.name = 'score' AND w.word IN ('murder', 'blood', 'violence') AND fk.name = 'feature'
  AND a.value IN ('se', 'dk', 'de', 'us') AND s.value < '8.5' AND f.year > 2010
  AND fk.id = f.kind AND f.id = a.film AND f.id = fw.film AND f.id = s.film AND fw.film = a.film AND fw.film = s.film
  AND a.film = s.film AND w.id = fw.word AND fk1.id = a.kind AND fk2.id = s.kind;
-- or: < '8.5' => > '6.0' AND (f.title LIKE '%mo%' OR f.title LIKE '%Mo%')
-- or: = 'feature' => IN ('feature', 'episode') | > 2010 => > 1990

-- 15 other titles of films on the internet: 9 tables
SELECT min(a.value), min(f.title)
FROM other_title o, firm c, firm_kind k, fact_kind fk, word w, film_firm ff, fact a, film_word fw, film f
WHERE c.country = 'us' AND fk.name = 'release' AND ff.note LIKE '%(worldwide)%' AND a.note LIKE '%internet%'
  AND a.value LIKE 'us:20%' AND f.year > 2000
  AND f.id = o.film AND f.id = a.film AND f.id = fw.film AND f.id = ff.film AND fw.film = a.film AND fw.film = ff.film
  AND fw.film = o.film AND a.film = ff.film AND a.film = o.film AND ff.film = o.film AND w.id = fw.word AND fk.id = a.kind
  AND c.id = ff.firm AND k.id = ff.kind;
-- or: c.country = 'us' => c.country = 'us' AND c.name LIKE 'Yo% Film'
-- or: ff.note LIKE '%(worldwide)%' => true | LIKE 'us:20%' => LIKE 'us:199%' | > 2000 => > 1990
-- or: 'us:20%' => '%:19%' | > 2000 => < 1960

-- 16 names in episodes with a word: 8 tables, many rows
SELECT min(o.name), min(f.title) FROM other_name o, part r, firm c, word w, film_firm ff, film_word fw, person p, film f
WHERE c.country = 'us' AND w.word = 'character-name-in-title' AND f.episode >= 50 AND f.episode < 70
  AND o.person = p.id AND p.id = r.person AND r.film = f.id AND f.id = fw.film AND fw.word = w.id AND f.id = ff.film
  AND ff.firm = c.id AND o.person = r.person AND r.film = ff.film AND r.film = fw.film AND ff.film = fw.film;
-- or: f.episode >= 50 AND f.episode < 70 => f.episode = 7
-- or: f.episode >= 50 => f.episode >= 5
-- or: f.episode >= 50 AND f.episode < 70 => true

-- 17 people whose names begin with a letter: 7 tables, many rows
SELECT min(p.name) FROM part r, firm c, word w, film_firm ff, film_word fw, person p, film f
WHERE c.country = 'us' AND w.word = 'character-name-in-title' AND p.name LIKE 'B%'
  AND p.id = r.person AND r.film = f.id AND f.id = fw.film AND fw.word = w.id AND f.id = ff.film AND ff.firm = c.id
  AND r.film = ff.film AND r.film = fw.film AND ff.film = fw.film;
-- or: c.country = 'us' => true | 'B%' => 'Z%'
-- or: c.country = 'us' => true | 'B%' => 'Xexe%'
-- or: 'B%' => '%Berti%'
-- or: p.name LIKE 'B%' => true
-- or: 'us' => 'dk' | 'B%' => '%b%'

-- 18 men who wrote or produced: 7 tables
SELECT min(a.value), min(s.value), min(f.title) FROM part r, fact_kind fk1, fact_kind fk2, fact a, score s, person p, film f
WHERE r.note IN ('(producer)', '(executive producer)') AND fk1.name = 'budget' AND fk2.name = 'votes' AND p.gender = 'm'
  AND p.name LIKE '%Ti%' AND f.id = a.film AND f.id = s.film AND f.id = r.film AND r.film = a.film AND r.film = s.film
  AND a.film = s.film AND p.id = r.person AND fk1.id = a.kind AND fk2.id = s.kind;
-- or: 'budget' => 'genre' AND a.value = 'Horror' AND a.note IS NULL | 'votes' => 'score' AND s.value > '8.0' | 'm' => 'f'
-- or: 'budget' => 'genre' AND a.value IN ('Horror', 'Action', 'Crime') | p.name LIKE '%Ti%' => true

-- 19 voices of released films: 10 tables
SELECT min(p.name), min(f.title)
FROM other_name o, character ch, part r, firm c, fact_kind fk, film_firm ff, fact a, person p, role q, film f
WHERE r.note IN ('(voice)', '(voice: English version)') AND c.country = 'us' AND fk.name = 'release' AND a.value LIKE 'us:%'
  AND p.gender = 'f' AND p.name LIKE '%An%' AND q.name = 'actress' AND f.year BETWEEN 2000 AND 2010
  AND f.id = a.film AND f.id = ff.film AND f.id = r.film AND ff.film = r.film AND ff.film = a.film AND a.film = r.film
  AND c.id = ff.firm AND fk.id = a.kind AND p.id = r.person AND q.id = r.role AND p.id = o.person AND o.person = r.person
  AND ch.id = r.character;
-- or: f.year BETWEEN 2000 AND 2010 => f.year > 2007 AND f.title LIKE '%Champion'
-- or: BETWEEN 2000 AND 2010 => > 2000 | 'us:%' => 'jp:20%'
-- or: p.name LIKE '%An%' => true | 2000 AND 2010 => 2003 AND 2004

-- 20 complete casts of superheroes: 10 tables
SELECT min(f.title) FROM state st, state_kind k1, state_kind k2, character ch, part r, word w, film_kind fk, film_word fw, person p, film f
WHERE k1.name = 'cast' AND k2.name LIKE '%comp%' AND ch.name LIKE '%Queen%' AND w.word IN ('superhero', 'sequel', 'revenge')
  AND fk.name = 'feature' AND f.year > 1950
  AND fk.id = f.kind AND f.id = fw.film AND f.id = r.film AND f.id = st.film AND fw.film = r.film AND fw.film = st.film
  AND r.film = st.film AND ch.id = r.character AND p.id = r.person AND w.id = fw.word AND k1.id = st.subject AND k2.id = st.state;
-- or: > 1950 => > 2000 AND p.name LIKE '%Dawo%'
-- or: '%Queen%' => '%an%' | = 'feature' => <> 'game'

-- 21 linked films in a language: 9 tables
SELECT min(c.name), min(lk.name), min(f.title)
FROM firm c, firm_kind k, word w, link_kind lk, film_firm ff, fact a, film_word fw, link l, film f
WHERE c.country <> 'pl' AND (c.name LIKE '%Film%' OR c.name LIKE '%Studios%') AND k.name = 'production' AND w.word = 'sequel'
  AND lk.name LIKE '%follow%' AND ff.note IS NULL AND a.value IN ('Swedish', 'German', 'English', 'Danish') AND f.year BETWEEN 1950 AND 2015
  AND lk.id = l.kind AND l.film = f.id AND f.id = fw.film AND fw.word = w.id AND f.id = ff.film AND ff.kind = k.id
  AND ff.firm = c.id AND a.film = f.id AND l.film = fw.film AND l.film = ff.film AND fw.film = ff.film AND l.film = a.film
  AND fw.film = a.film AND ff.film = a.film;
-- or: 'Swedish', 'German', 'English', 'Danish' => 'German' | 1950 AND 2015 => 2000 AND 2010
-- or: = 'sequel' => LIKE 'a%' | AND 2015 => AND 2019

-- 22 dark films and their firms: 11 tables
SELECT min(c.name), min(s.value), min(f.title)
FROM firm c, firm_kind k, fact_kind fk1, fact_kind fk2, word w, film_kind fk, film_firm ff, fact a, score s, film_word fw, film f
WHERE c.country <> 'us' AND fk1.name = 'country' AND fk2.name = 'score' AND w.word IN ('murder', 'blood', 'violence')
  AND fk.name IN ('feature', 'episode') AND ff.note NOT LIKE '%(us)%' AND ff.note LIKE '%(theatrical)%'
  AND a.value IN ('de', 'us', 'dk', 'gb') AND s.value < '7.0' AND f.year > 2008
  AND fk.id = f.kind AND f.id = a.film AND f.id = fw.film AND f.id = s.film AND f.id = ff.film AND fw.film = a.film
  AND fw.film = s.film AND fw.film = ff.film AND a.film = s.film AND a.film = ff.film AND ff.film = s.film AND w.id = fw.word
  AND fk1.id = a.kind AND fk2.id = s.kind AND k.id = ff.kind AND c.id = ff.firm;
-- or: 'de', 'us', 'dk', 'gb' => 'de' | > 2008 => > 2017
-- or: '7.0' => '8.5' | > 2008 => > 1980
-- or: ff.note NOT LIKE '%(us)%' AND ff.note LIKE '%(theatrical)%' => true

-- 23 complete films on the internet: 11 tables
SELECT min(fk.name), min(f.title)
FROM state st, state_kind sk, firm c, firm_kind k, fact_kind ik, word w, film_kind fk, film_firm ff, fact a, film_word fw, film f
WHERE sk.name = 'verified' AND c.country = 'us' AND ik.name = 'release' AND fk.name = 'feature' AND a.note LIKE '%internet%'
  AND a.value LIKE 'us:%' AND f.year > 2000
  AND fk.id = f.kind AND f.id = a.film AND f.id = fw.film AND f.id = ff.film AND f.id = st.film AND fw.film = a.film
  AND fw.film = ff.film AND fw.film = st.film AND a.film = ff.film AND a.film = st.film AND ff.film = st.film
  AND w.id = fw.word AND ik.id = a.kind AND c.id = ff.firm AND k.id = ff.kind AND sk.id = st.state;
-- or: > 2000 => > 2000 AND w.word IN ('love', 'revenge', 'based-on-novel')
-- or: = 'feature' => IN ('feature', 'television', 'video', 'game') | > 2000 => > 1990

-- 24 voices of heroines: 12 tables
SELECT min(ch.name), min(p.name), min(f.title)
FROM other_name o, character ch, part r, firm c, fact_kind ik, word w, film_firm ff, fact a, film_word fw, person p, role q, film f
WHERE r.note IN ('(voice)', '(voice: English version)', '(uncredited)') AND c.country = 'us' AND ik.name = 'release'
  AND w.word IN ('superhero', 'revenge', 'love') AND a.value LIKE '%:201%' AND p.gender = 'f' AND p.name LIKE '%An%'
  AND q.name = 'actress' AND f.year > 2010
  AND f.id = a.film AND f.id = ff.film AND f.id = r.film AND f.id = fw.film AND ff.film = r.film AND ff.film = a.film
  AND ff.film = fw.film AND a.film = r.film AND a.film = fw.film AND r.film = fw.film AND c.id = ff.firm AND ik.id = a.kind
  AND p.id = r.person AND q.id = r.role AND p.id = o.person AND o.person = r.person AND ch.id = r.character AND w.id = fw.word;
-- or: c.country = 'us' => c.name LIKE 'Da% Studios' | > 2010 => > 2010 AND f.title LIKE 'K%'

-- 25 writers of violent films: 9 tables
SELECT min(a.value), min(s.value), min(p.name), min(f.title)
FROM part r, fact_kind fk1, fact_kind fk2, word w, fact a, score s, film_word fw, person p, film f
WHERE r.note IN ('(writer)', '(story)') AND fk1.name = 'genre' AND fk2.name = 'votes' AND w.word IN ('murder', 'blood', 'violence')
  AND a.value = 'Horror' AND p.gender = 'm'
  AND f.id = a.film AND f.id = s.film AND f.id = r.film AND f.id = fw.film AND r.film = a.film AND r.film = s.film
  AND r.film = fw.film AND a.film = s.film AND a.film = fw.film AND s.film = fw.film AND p.id = r.person AND fk1.id = a.kind
  AND fk2.id = s.kind AND w.id = fw.word;
-- or: p.gender = 'm' => p.gender = 'm' AND f.year > 2010 AND f.title LIKE 'Vi%'
-- or: = 'Horror' => IN ('Horror', 'Action', 'Thriller', 'Crime') | 'violence' => 'violence', 'revenge', 'sequel'

-- 26 rated characters of complete films: 12 tables
SELECT min(ch.name), min(s.value), min(f.title)
FROM state st, state_kind k1, state_kind k2, character ch, part r, fact_kind ik, word w, film_kind fk, score s, film_word fw, person p, film f
WHERE k1.name = 'cast' AND k2.name LIKE '%comp%' AND ch.name LIKE '%Doctor%' AND ik.name = 'score'
  AND w.word IN ('superhero', 'sequel', 'love', 'blood') AND fk.name = 'feature' AND s.value > '6.0' AND f.year > 2000
  AND fk.id = f.kind AND f.id = fw.film AND f.id = r.film AND f.id = st.film AND f.id = s.film AND fw.film = r.film
  AND fw.film = st.film AND fw.film = s.film AND r.film = st.film AND r.film = s.film AND st.film = s.film
  AND ch.id = r.character AND p.id = r.person AND w.id = fw.word AND k1.id = st.subject AND k2.id = st.state AND ik.id = s.kind;
-- or: '6.0' => '8.0' | > 2000 => > 2005
-- or: s.value > '6.0' => true | '%Doctor%' => '%o%'

-- 27 verified and linked films: 12 tables
SELECT min(c.name), min(lk.name), min(f.title)
FROM state st, state_kind k1, state_kind k2, firm c, firm_kind k, word w, link_kind lk, film_firm ff, fact a, film_word fw, link l, film f
WHERE k1.name IN ('cast', 'crew') AND k2.name = 'complete' AND c.country <> 'pl' AND c.name LIKE '%Film%' AND k.name = 'production'
  AND w.word IN ('sequel', 'love') AND lk.name LIKE '%follow%' AND a.value IN ('Swedish', 'German', 'English') AND f.year BETWEEN 1950 AND 2015
  AND lk.id = l.kind AND l.film = f.id AND f.id = fw.film AND fw.word = w.id AND f.id = ff.film AND ff.kind = k.id
  AND ff.firm = c.id AND a.film = f.id AND st.film = f.id AND k1.id = st.subject AND k2.id = st.state AND l.film = fw.film
  AND l.film = ff.film AND fw.film = ff.film AND l.film = a.film AND fw.film = a.film AND ff.film = a.film AND l.film = st.film;
-- or: BETWEEN 1950 AND 2015 => = 1998
-- or: IN ('cast', 'crew') => = 'cast' | = 'complete' => LIKE '%e%' | AND 2015 => AND 2019

-- 28 everything known of heroines' voices: 17 tables
SELECT min(ch.name), min(p.name), min(f.title)
FROM other_name o, state st, state_kind k1, state_kind k2, character ch, part r, firm c, fact_kind ik, fact_kind ik2, word w,
  film_firm ff, fact a, film_word fw, person p, life i, role q, film f
WHERE k1.name = 'cast' AND k2.name = 'verified' AND r.note IN ('(voice)', '(voice: English version)') AND c.country = 'us'
  AND ik.name = 'release' AND ik2.name = 'trivia' AND w.word IN ('love', 'blood', 'sequel') AND a.value LIKE 'us:%'
  AND p.gender = 'f' AND p.name LIKE '%a%' AND q.name = 'actress' AND f.year BETWEEN 1980 AND 2018
  AND f.id = a.film AND f.id = ff.film AND f.id = r.film AND f.id = fw.film AND f.id = st.film AND ff.film = r.film
  AND ff.film = a.film AND ff.film = fw.film AND ff.film = st.film AND a.film = r.film AND a.film = fw.film
  AND a.film = st.film AND r.film = fw.film AND r.film = st.film AND fw.film = st.film AND c.id = ff.firm AND ik.id = a.kind
  AND p.id = r.person AND q.id = r.role AND p.id = o.person AND o.person = r.person AND ch.id = r.character AND p.id = i.person
  AND i.person = r.person AND o.person = i.person AND ik2.id = i.kind AND w.id = fw.word AND k1.id = st.subject AND k2.id = st.state;
-- or: f.year BETWEEN 1980 AND 2018 => f.title LIKE '%Champion' AND ch.name LIKE 'Queen%'
-- or: 'trivia' => 'height' | '%a%' => '%An%' | 1980 AND 2018 => 2000 AND 2005

-- 29 firms and writers of horror: 13 tables
SELECT min(a.value), min(s.value), min(p.name), min(f.title)
FROM part r, firm c, fact_kind fk1, fact_kind fk2, word w, film_firm ff, fact a, score s, film_word fw, person p, film f, firm_kind k, role q
WHERE r.note IN ('(writer)', '(story)') AND c.name LIKE '%Studios' AND fk1.name = 'genre' AND fk2.name = 'votes'
  AND w.word IN ('murder', 'blood', 'violence', 'revenge') AND a.value IN ('Horror', 'Thriller') AND p.gender = 'm'
  AND f.id = a.film AND f.id = s.film AND f.id = r.film AND f.id = fw.film AND f.id = ff.film AND r.film = a.film
  AND r.film = s.film AND r.film = fw.film AND r.film = ff.film AND a.film = s.film AND a.film = fw.film AND a.film = ff.film
  AND s.film = fw.film AND s.film = ff.film AND fw.film = ff.film AND p.id = r.person AND fk1.id = a.kind AND fk2.id = s.kind
  AND w.id = fw.word AND c.id = ff.firm AND k.id = ff.kind AND q.id = r.role;
-- or: '%Studios' => 'Li%' AND ff.note LIKE '%(DVD)%' AND f.year > 2000
-- or: 'Horror', 'Thriller' => 'Horror', 'Thriller', 'Action', 'Crime' | p.gender = 'm' => true

-- 30 two linked series and their scores: 14 tables, films twice
SELECT min(c1.name), min(c2.name), min(s1.value), min(s2.value), min(f1.title), min(f2.title)
FROM firm c1, firm c2, fact_kind ik1, fact_kind ik2, film_kind fk1, film_kind fk2, link_kind lk, film_firm ff1, film_firm ff2,
  score s1, score s2, link l, film f1, film f2
WHERE c1.country = 'us' AND ik1.name = 'score' AND ik2.name = 'score' AND fk1.name IN ('episode', 'feature')
  AND fk2.name IN ('episode', 'feature') AND lk.name IN ('follows', 'followed by', 'refers to') AND s2.value < '6.5' AND f2.year BETWEEN 2000 AND 2018
  AND lk.id = l.kind AND f1.id = l.film AND f2.id = l.other AND ik1.id = s1.kind AND f1.id = s1.film AND fk1.id = f1.kind
  AND c1.id = ff1.firm AND f1.id = ff1.film AND l.film = s1.film AND l.film = ff1.film AND s1.film = ff1.film
  AND ik2.id = s2.kind AND f2.id = s2.film AND fk2.id = f2.kind AND c2.id = ff2.firm AND f2.id = ff2.film AND l.other = s2.film
  AND l.other = ff2.film AND s2.film = ff2.film;
-- or: 'us' => 'de' | BETWEEN 2000 AND 2018 => = 2019
-- or: = 'us' => <> 'us' | '6.5' => '9.0'

-- 31 films that are linked to those with a word: 6 tables, films twice
SELECT min(lk.name), min(f1.title), min(f2.title) FROM word w, link_kind lk, film_word fw, link l, film f1, film f2
WHERE w.word = 'character-name-in-title'
  AND fw.word = w.id AND f1.id = fw.film AND l.film = f1.id AND l.other = f2.id AND lk.id = l.kind;
-- or: = 'character-name-in-title' => LIKE '%-100'

-- 32 writers of verified thrillers: 12 tables
SELECT min(a.value), min(s.value), min(p.name), min(f.title)
FROM state st, state_kind k1, state_kind k2, part r, fact_kind fk1, fact_kind fk2, word w, fact a, score s, film_word fw, person p, film f
WHERE k1.name IN ('cast', 'crew') AND k2.name = 'verified' AND r.note IN ('(writer)', '(story)') AND fk1.name = 'genre'
  AND fk2.name = 'votes' AND w.word IN ('murder', 'blood', 'violence', 'revenge') AND a.value IN ('Horror', 'Thriller')
  AND p.gender = 'm' AND f.year > 2000
  AND f.id = a.film AND f.id = s.film AND f.id = r.film AND f.id = fw.film AND f.id = st.film AND r.film = a.film
  AND r.film = s.film AND r.film = fw.film AND r.film = st.film AND a.film = s.film AND a.film = fw.film AND fw.film = st.film
  AND p.id = r.person AND fk1.id = a.kind AND fk2.id = s.kind AND w.id = fw.word AND k1.id = st.subject AND k2.id = st.state;
-- or: > 2000 => > 2000 AND (f.title LIKE '%Fro%' OR f.title LIKE '%Jo%' OR f.title LIKE 'Sa%')
-- or: 'Horror', 'Thriller' => 'Horror', 'Thriller', 'Action', 'Crime' | f.year > 2000 => true

-- 33 dark films whose crews are known: 14 tables
SELECT min(c.name), min(s.value), min(f.title)
FROM state st, state_kind k1, state_kind k2, firm c, firm_kind k, fact_kind fk1, fact_kind fk2, word w, film_kind fk, film_firm ff,
  fact a, score s, film_word fw, film f
WHERE k1.name = 'crew' AND k2.name <> 'verified' AND c.country <> 'us' AND fk1.name = 'country' AND fk2.name = 'score'
  AND w.word IN ('murder', 'blood', 'violence') AND fk.name IN ('feature', 'episode') AND ff.note NOT LIKE '%(us)%'
  AND a.value IN ('se', 'dk', 'de', 'us') AND s.value < '8.5' AND f.year > 2000
  AND fk.id = f.kind AND f.id = a.film AND f.id = fw.film AND f.id = s.film AND f.id = ff.film AND f.id = st.film
  AND fw.film = a.film AND fw.film = s.film AND fw.film = ff.film AND fw.film = st.film AND a.film = s.film AND ff.film = st.film
  AND w.id = fw.word AND fk1.id = a.kind AND fk2.id = s.kind AND k.id = ff.kind AND c.id = ff.firm AND k1.id = st.subject
  AND k2.id = st.state;
-- or: < '8.5' => > '6.5' | 'se', 'dk', 'de', 'us' => 'se', 'de'
-- or: 'crew' => 'cast' | <> 'verified' => = 'complete' | > 2000 => > 1970
