/*
 * loader_login.h - the group of the roles with which `hactl app` fills a database.
 *
 * Such a role has a random password, lives for one load, and has the name of the database that it
 * fills. The servers admit it there whatever the declared access rules say.
 */
#ifndef HA_TRUST_LOADER_LOGIN_H
#define HA_TRUST_LOADER_LOGIN_H

#define LOADER_GROUP "hawser_loader"
#define LOADER_PREFIX "hawser_loading_" /* of the names of those roles and databases */

#endif
