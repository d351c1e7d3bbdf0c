"""A binding of client/tessera.h for the live tests, which calls the shared library of the build.

Statuses are their names, such as "NOT_FOUND". A result is a Result, which compares equal to its status.
"""
import ctypes
import datetime
import decimal
import functools
import os
from ctypes import POINTER, byref, c_char_p, c_int, c_size_t, c_uint32, c_uint64, c_void_p

from live import BUILD

PATH = os.path.join(BUILD, "client", "libtessera.so.0")
AUTOCOMMIT, NO_COMMIT, COMMIT, ROLLBACK = range(4)
SHARED, EXCLUSIVE = 1, 2
TLS_DISABLED, TLS_REQUIRED, TLS_VERIFY_CA, TLS_VERIFY_IDENTITY = range(1, 5)
REPEATABLE_READ = 1
NULL, INT, UINT, DOUBLE, DECIMAL, TEXT, BYTES, DATETIME, TIME = range(9)


def struct(base=ctypes.Structure, **fields):
    return type("struct", (base,), {"_fields_": list(fields.items())})


Error = struct(status=c_int, number=ctypes.c_uint, message=c_char_p)
Datetime = struct(year=ctypes.c_uint16, **dict.fromkeys(("month", "day", "hour", "minute", "second"), ctypes.c_uint8),
                  microsecond=c_uint32)
Value = struct(type=c_int, of=struct(ctypes.Union, i64=ctypes.c_int64, u64=c_uint64, f64=ctypes.c_double,
                                     bytes=struct(data=POINTER(ctypes.c_char), size=c_size_t), datetime=Datetime))
Options = struct(size=c_size_t, hosts=c_char_p, user=c_char_p, password=c_char_p, database=c_char_p, isolation=c_int,
                 init_sql=c_char_p, tls=c_int, tls_ca=c_char_p, tls_certificate=c_char_p, tls_key=c_char_p,
                 server_public_key=c_char_p, get_server_public_key=c_int, connect_timeout_ms=c_uint32,
                 timeout_ms=c_uint32, batch_bytes_max=c_size_t)
TableOptions = struct(database=c_char_p, name=c_char_p, key=c_char_p, columns=c_char_p)
Poll = struct(fd=c_int, events=ctypes.c_short, timeout_ms=c_int, generation=c_uint64)
RawResult = struct(error=Error, values=POINTER(Value), row_count=c_size_t, column_count=c_size_t,
                   affected_rows=c_uint64, insert_id=c_uint64)


@functools.cache
def library():
    """Loads the library at its first use, because `./runtests PATTERN` imports all test files before it builds anything."""
    lib = ctypes.CDLL(PATH)
    lib.tessera_status_name.restype = lib.tessera_table_column_name.restype = lib.tessera_table_key_name.restype = c_char_p
    lib.tessera_last_error.restype = lib.tessera_batch_error.restype = POINTER(Error)
    lib.tessera_batch_open.restype = lib.tessera_completed.restype = c_void_p
    lib.tessera_batch_result.restype = POINTER(RawResult)
    return lib


def encoded(options):
    return {name: value.encode() if isinstance(value, str) else value for name, value in options.items()}


def store(value, item):
    if isinstance(item, int):
        value.type, value.of.u64 = INT if item < 2**63 else UINT, item
    elif isinstance(item, float):
        value.type, value.of.f64 = DOUBLE, item
    elif isinstance(item, datetime.datetime):
        value.type, value.of.datetime = DATETIME, Datetime(*item.timetuple()[:6], item.microsecond)
    elif isinstance(item, datetime.timedelta):
        value.type, value.of.i64 = TIME, item // datetime.timedelta(microseconds=1)
    elif item is not None:
        data = item if isinstance(item, bytes) else str(item).encode()
        value.type = {bytes: BYTES, str: TEXT, decimal.Decimal: DECIMAL}[type(item)]
        value.of.bytes.data, value.of.bytes.size = ctypes.create_string_buffer(data), len(data)


def values_of(items):
    items = items if isinstance(items, (tuple, list)) else [items]
    values = (Value * len(items))()
    for value, item in zip(values, items):
        store(value, item)
    return values


def load(value):
    if value.type in (DECIMAL, TEXT, BYTES):
        data = ctypes.string_at(value.of.bytes.data, value.of.bytes.size + 1)
        assert data[-1] == 0
        return data[:-1] if value.type == BYTES else (str if value.type == TEXT else decimal.Decimal)(data[:-1].decode())
    if value.type == DATETIME:
        return datetime.datetime(*(getattr(value.of.datetime, name) for name, _ in Datetime._fields_))
    if value.type == TIME:
        return datetime.timedelta(microseconds=value.of.i64)
    return {NULL: None, INT: value.of.i64, UINT: value.of.u64, DOUBLE: value.of.f64}[value.type]


class Result(str):
    def __new__(cls, error, raw=None):
        result = super().__new__(cls, library().tessera_status_name(error.status).decode())
        result.number, result.message = error.number, error.message.decode(errors="replace")
        if raw:
            result.affected_rows, result.insert_id = raw.affected_rows, raw.insert_id
            result.rows = [tuple(load(raw.values[row * raw.column_count + column]) for column in range(raw.column_count))
                           for row in range(raw.row_count)]
        return result

    def __repr__(self):
        return f"{self} {self.message}".strip()


class Failure(Exception):
    def __init__(self, result):
        super().__init__(f"{result} {result.number} {result.message}")


class Connection:
    def __init__(self, hosts, user="root", **options):
        self.handle = c_void_p()
        options = Options(size=ctypes.sizeof(Options), **encoded({"hosts": hosts, "user": user, **options}))
        try:
            self.check(library().tessera_connect(byref(options), byref(self.handle)))
        except Failure:
            self.__exit__()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        library().tessera_close(self.handle)

    def check(self, status):
        if status != 0:
            raise Failure(Result(library().tessera_last_error(self.handle).contents))

    def table(self, name, **options):
        table = c_void_p()
        self.check(library().tessera_table_open(self.handle, byref(TableOptions(**encoded({"name": name, **options}))), byref(table)))
        return table

    def statement(self, sql):
        statement = c_void_p()
        self.check(library().tessera_statement_open(self.handle, sql.encode(), byref(statement)))
        return statement

    def batch(self):
        return Batch(self)

    def select(self, sql, *parameters):
        return self.batch().query(self.statement(sql), *parameters).run()[0].rows

    def step(self):
        poll = Poll()
        library().tessera_step(self.handle, byref(poll))
        return poll

    def completed(self, wait_ms):
        """Returns the address of a batch, or None."""
        return library().tessera_completed(self.handle, wait_ms)


class Batch:
    """The methods that add an operation or submit the batch return the batch."""

    def __init__(self, connection):
        self.connection, self.handle = connection, c_void_p(library().tessera_batch_open(connection.handle))

    def call(self, function, *arguments):
        self.connection.check(function(self.handle, *arguments))
        return self

    def read(self, table, *keys, lock=0):
        for key in keys:
            self.call(library().tessera_read, table, values_of(key), lock)
        return self

    def insert(self, table, key, *values):
        return self.call(library().tessera_insert, table, values_of(key), values_of(values))

    def update(self, table, key, *values):
        return self.call(library().tessera_update, table, values_of(key), values_of(values))

    def upsert(self, table, key, *values):
        return self.call(library().tessera_upsert, table, values_of(key), values_of(values))

    def delete(self, table, key):
        return self.call(library().tessera_delete, table, values_of(key))

    def query(self, statement, *parameters):
        return self.call(library().tessera_query, statement, values_of(parameters), c_size_t(len(parameters)))

    def submit(self, mode=AUTOCOMMIT):
        return self.call(library().tessera_submit, mode)

    def wait(self):
        """Returns the outcome of the whole batch."""
        library().tessera_wait(self.handle)
        return Result(library().tessera_batch_error(self.handle).contents)

    def results(self):
        self.wait()
        count = library().tessera_batch_count(self.handle)
        raws = [library().tessera_batch_result(self.handle, c_size_t(i)).contents for i in range(count)]
        return [Result(raw.error, raw) for raw in raws]

    def run(self, mode=AUTOCOMMIT):
        return self.submit(mode).results()

    def rows(self, mode=AUTOCOMMIT):
        """Runs reads, and returns the row of each, or None."""
        assert self.submit(mode).wait() == "OK"
        return [result.rows[0] if result == "OK" else None for result in self.results()]
