/*
 * doctor.h - hactl doctor: what a support engineer would look at, judged, on one page.
 *
 * It changes nothing. It prints no secret, no value of a setting that could have one, and no text
 * of a statement, so the page can be sent to others.
 */
#ifndef HA_TOOLS_HACTL_DOCTOR_H
#define HA_TOOLS_HACTL_DOCTOR_H

#include "tools/hactl/common/hactl.h"

enum exit_status verb_doctor(struct context *c);

#endif
