"""Runs the recipes of summary-format.md with DuckDB.

    summaries.py DOCUMENT TENANT
"""

import json
import sys

import duckdb

from document import Document

document, tenant = sys.argv[1:]
duckdb.sql("SET TimeZone = 'America/New_York'")
recipes = [text for language, text in Document(document).blocks if language == "sql"]
print(json.dumps([duckdb.sql(text.replace("/data/anonymous", tenant)).fetchall() for text in recipes], default=str))
