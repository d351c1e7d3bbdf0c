/* source_commit.h: the commit from which the programs were built.
 *
 * `git archive`, with which etc/build/release exports the tree, replaces the placeholder. A working
 * tree keeps it, so a new commit causes no rebuild there.
 */
#ifndef SERVER_PROCESS_SOURCE_COMMIT_H
#define SERVER_PROCESS_SOURCE_COMMIT_H

#define SOURCE_COMMIT "$Format:%H$"

#endif
