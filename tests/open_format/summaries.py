"""Runs the recipes of summary-format.md for one engine.

    summaries.py duckdb|spark DOCUMENT TENANT
"""

import json
import sys

from document import Document

engine, document, tenant = sys.argv[1:]
if engine == "spark":
    from pyspark.sql import SparkSession

    spark = SparkSession.builder.master("local[2]").config("spark.ui.enabled", "false").getOrCreate()

    def rows(sql):
        return spark.sql(sql).collect()
else:
    import duckdb

    duckdb.sql("SET TimeZone = 'America/New_York'")

    def rows(sql):
        return duckdb.sql(sql).fetchall()


recipes = [text for language, text in Document(document).blocks if language == "sql"]
recipes = [text for text in recipes if ("FROM parquet." in text) == (engine == "spark")]
print(json.dumps([rows(text.replace("/data/anonymous", tenant)) for text in recipes], default=str))
