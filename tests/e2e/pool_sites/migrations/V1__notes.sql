create table if not exists notes (tag text);
