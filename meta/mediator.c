/* mediator.c: passes on the calls between parts of the controller that may not include each
 * other. */
#include "meta/core/mediator.h"
#include "meta/core/context.h"
#include "meta/dictionary/dictionary.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/job/ddl_state.h"
#include "meta/leader/election.h"
#include "meta/member/membership.h"

void controller_on_store_read(struct controller *controller) { election_on_read_begun(controller); }

void controller_on_elected(struct controller *controller) { dictionary_store_on_claim(controller); }

void controller_on_fenced(struct controller *controller) { election_on_fenced(controller); }

void controller_on_registering(struct controller *controller, uint16_t node) {
    sql_daemon_of(controller, node)->learned_version = 0;
}

void controller_on_sql_registered(struct controller *controller, uint16_t node) {
    dictionary_push_whole(controller, node);
}

void controller_on_dictionary_loaded(struct controller *controller) {
    registration_confirm_all(controller);
}

bool controller_has_registered(struct controller *controller, uint16_t node) {
    const struct member *member = member_of(controller, node);
    return member != NULL && member->is_registered;
}

uint32_t controller_dictionary_version(const struct controller *controller) {
    return dictionary_store_is_loaded(controller) ? controller->state.dictionary.version : 0;
}

bool controller_knows_empty(const struct controller *controller, uint16_t shard) {
    return dictionary_store_knows_empty(controller, shard);
}

bool controller_shard_load_fails(const struct controller *controller) {
    return controller->ddl_state->load.refusal != STATUS_OK;
}
