// Planted bugs in the Raft algorithm, each found by the simulated cluster or by a transcript.
import type { Bug } from '../bug.ts'

const SIMULATION = 'packages/raft/test/planted/simulation.test.ts'
const TRANSCRIPTS = 'packages/raft/test/planted/transcripts.test.ts'
const STORAGE = 'packages/raft/test/storage/disk-storage.test.ts'

function bug(id: string, name: string, file: string, edit: Bug['edits'][number]): Bug {
  return { id, name, file: `packages/raft/src/${file}`, edits: [edit], test: SIMULATION }
}

/** A bug that random simulation finds too rarely, so a transcript tests it. */
function rareBug(...what: Parameters<typeof bug>): Bug {
  return { ...bug(...what), test: TRANSCRIPTS }
}

/** These bugs break Raft's rules for votes, terms, commits and membership. */
export const RAFT_BUGS: readonly Bug[] = [
  bug('r1', 'a vote is told before it is durable', 'core/state.ts', ['this.durability.isVoteDurable && ', '']),
  bug('r2', 'a new term is not written', 'core/state.ts', [
    '{ term, vote: null }\n    this.durability.voteChanged()',
    '{ term, vote: null }'
  ]),
  rareBug('r3', 'entries of earlier terms are committed by counting', 'core/leader.ts', [
    ' && log.termAt(index) === term',
    ''
  ]),
  bug('r4', 'a follower confirms what it has not synced', 'core/follower.ts', [
    'Math.min(this.#matchedIndex, durability.durableIndex)',
    'this.#matchedIndex'
  ]),
  bug('r5', 'a leader counts itself before its sync', 'core/leader.ts', [
    'this.#quorumValue(durability.durableIndex,',
    'this.#quorumValue(log.lastIndex,'
  ]),
  bug('r6', 'a new leader appends nothing of its own', 'core/leader.ts', [
    "this.append({ kind: 'leader', index: this.#noOpIndex, term })",
    ''
  ]),
  rareBug('r7', 'a read is answered without asking whether this node still leads', 'core/leader.ts', [
    'this.#reads.confirmed(this.#quorumValue(this.#round, follower => follower.ackedRound))',
    'this.#reads.confirmed(this.#round)'
  ]),
  bug('r8', 'a new leader answers reads before it has committed anything', 'core/leader.ts', [
    'this.#reads.needsRound && this.hasCommittedInTerm',
    'this.#reads.needsRound'
  ]),
  bug('r9', 'a snapshot has the wrong term', 'core/raft.ts', [
    'return { index, term, membership: log.membershipAt(index) }',
    'return { index, term: this.term, membership: log.membershipAt(index) }'
  ]),
  rareBug('r10', 'a membership that was cut off stays in force', 'core/log.ts', [
    'this.#members.truncateFrom(index)',
    ''
  ]),
  rareBug('r11', 'a leader changes the membership before it has committed anything', 'core/raft.ts', [
    "if (this.#leader?.hasCommittedInTerm !== true) return 'not-ready'",
    ''
  ]),
  bug('r12', 'two membership changes are under way at once', 'core/raft.ts', [
    "if (log.membershipIndex > commitIndex) return 'change-pending'",
    ''
  ]),
  bug('r13', 'a longer log counts more than a newer one', 'core/entry.ts', [
    'a.term > b.term || (a.term === b.term && a.index >= b.index)',
    'a.index >= b.index'
  ]),
  rareBug('r14', 'a node that has lost entries votes', 'core/election.ts', [
    'isUpToDate(body.last, log.last) && recoverTo === null',
    'isUpToDate(body.last, log.last)'
  ]),
  bug('r15', 'a late append cuts entries that are right', 'core/follower.ts', [
    'entry.index <= commitIndex || log.matches(entry)',
    'entry.index <= commitIndex'
  ]),
  bug('r16', 'a follower commits entries that its leader has not confirmed', 'core/follower.ts', [
    'Math.max(this.#matchedIndex, lastIndex, commitIndex)',
    'this.#state.log.lastIndex'
  ]),
  bug('r17', 'the log is forgotten before its snapshot is durable', 'node/driver.ts', [
    '    this.#isSaving = true\n',
    '    this.#isSaving = true\n    storage.dropPrefix(snapshot.index)\n'
  ]),
  bug('r18', 'a sync under way confirms entries that were cut meanwhile', 'core/durability.ts', [
    'for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, last)',
    ''
  ]),
  rareBug('r19', 'only the term is written, not the vote', 'core/durability.ts', [
    'vote: isVoteNew ? vote : null',
    'vote: isVoteNew ? { term: vote.term, vote: null } : null'
  ]),
  bug('r20', 'the membership counts when it is committed, not when it is in the log', 'core/leader.ts', [
    'const values = this.#state.log.membership.voters',
    'const values = this.#state.log.membershipAt(this.#state.commitIndex).voters'
  ]),
  bug('r21', 'one that was removed and could still be needed never stands', 'core/election.ts', [
    'this.#state.isElectable',
    'this.#state.isVoter'
  ]),
  bug('r22', 'whoever has lost entries is believed to have them', 'core/leader.ts', [
    'if (body.isRecovering) follower.resetMatchIndex(index)\n      else follower',
    'follower'
  ]),
  {
    ...bug('r23', 'a corrupt last entry is taken for a torn write', 'storage/entry-log.ts', [
      '      onTail(tail)\n',
      ''
    ]),
    test: STORAGE
  },
  {
    ...bug('r24', 'the durable mark is never fsynced', 'storage/entry-log.ts', [
      '!this.#options.copy.isActive',
      'false'
    ]),
    test: STORAGE
  }
]
