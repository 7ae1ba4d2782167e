#include "agent/api/findings/receivers.h"

#include "agent/api/findings/board.h"

json_t *
api_receivers_json(const struct picture *p)
{
    const struct api_board *board = p->view->board;
    json_t *list = board == NULL ? NULL : board->receivers;

    for (size_t i = 0; board != NULL && i < p->n && json_array_size(list) == 0; i++) {
        if (p->members[i].is_fresh) {
            list = json_object_get(json_object_get(board->reports, p->members[i].address),
                                   "receivers");
        }
    }
    list = json_is_array(list) ? json_copy(list) : json_array();
    if (board != NULL && board->has_hooks) {
        (void)json_array_append_new(list, json_pack("{s:s}", "name", "hooks or the webhook"));
    }
    return list;
}
