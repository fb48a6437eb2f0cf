"""The table of the product files that this installation has written and that can expire."""

from sqlalchemy import BigInteger, Column, Integer, String, Table

from rapid.stores.results.schema import metadata

written_file = Table(
    "written_file",
    metadata,
    Column("camera", String(64), primary_key=True),
    Column("day_obs", Integer, primary_key=True, autoincrement=False),
    Column("path", String(1000), primary_key=True),  # the rest of the key, below the night's folder
    Column("size_bytes", BigInteger, nullable=False),
    Column("md5", String(32), nullable=False),
    Column("database_tag", BigInteger, nullable=False),  # a hash of the location of this database at the time
    Column("store_tag", BigInteger, nullable=False),  # a hash of the location of the products store at the time
    sqlite_with_rowid=False,
)
