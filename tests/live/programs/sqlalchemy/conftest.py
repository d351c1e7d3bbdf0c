"""Configures SQLAlchemy's dialect test suite with the features of MySQL 8.4. The suite skips the tests of optional
features that are not declared here.
"""
from sqlalchemy.testing import exclusions
from sqlalchemy.testing.plugin.pytestplugin import *  # noqa: F401, F403
from sqlalchemy.testing.requirements import SuiteRequirements

CAN = """
    autocommit boolean_col_expressions check_constraint_reflection comment_reflection computed_columns
    computed_columns_reflect_persisted computed_columns_stored computed_columns_virtual cross_schema_fk_reflection ctes
    date_historic datetime_historic dbapi_lastrowid delete_from emulated_lastrowid except_
    fk_constraint_option_reflection_ondelete_restrict foreign_key_constraint_name_reflection
    foreign_key_constraint_option_reflection_ondelete foreign_key_constraint_option_reflection_onupdate
    intersect isolation_level json_type legacy_unconditional_json_extract mod_operator_as_percent_sign
    order_by_label_with_expression percent_schema_names precision_numerics_enotation_large precision_numerics_enotation_small
    precision_numerics_many_significant_digits precision_numerics_retains_significant_digits regexp_match regexp_replace savepoints
    standalone_binds table_ddl_if_exists tuple_in unicode_ddl update_from views window_functions
""".split()
CANNOT = """
    cast_precision_numerics_many_significant_digits datetime_implicit_bound datetime_microseconds
    precision_generic_float_type sql_expression_limit_offset time_microseconds unbounded_varchar
""".split()


class MySQL(SuiteRequirements):
    def get_isolation_levels(self, config):
        return {"default": "REPEATABLE READ",
                "supported": ["READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE", "AUTOCOMMIT"]}


for names, answer in ((CAN, exclusions.open), (CANNOT, exclusions.closed)):
    for name in names:
        assert hasattr(SuiteRequirements, name), name
        setattr(MySQL, name, property(lambda self, answer=answer: answer()))
