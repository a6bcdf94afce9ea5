// The planted bugs that break Raft's rules for votes, terms, commits and membership.
import { bug, killedBy, type NamedMutant } from './mutant.ts'

const SIMULATION = {
  file: 'packages/raft/test/planted/simulation.test.ts',
  title: 'the first 100 seeds violate nothing'
}

export const PLANTED_RAFT_BUGS: readonly NamedMutant[] = [
  ...killedBy(SIMULATION, [
    bug('raft1', 'a vote is sent before it is durable', 'raft/src/core/state.ts', {
      within: 'send',
      text: 'this.durability.isVoteDurable && this.#withheldMessages.length === 0',
      replacement: 'this.#withheldMessages.length === 0'
    }),
    bug('raft2', 'a new term is not written', 'raft/src/core/state.ts', {
      within: 'advanceTerm',
      text: 'this.durability.voteChanged()',
      replacement: ''
    }),
    bug('raft4', 'a follower confirms what it has not synced', 'raft/src/core/follower.ts', {
      within: 'acknowledge',
      text: 'Math.min(this.#matchedIndex, durability.durableIndex)',
      replacement: 'this.#matchedIndex'
    }),
    bug('raft5', 'a leader counts itself before its sync', 'raft/src/core/leader.ts', {
      within: 'advanceCommitIndex',
      text: 'durability.durableIndex',
      replacement: 'log.lastIndex'
    }),
    bug('raft6', 'a new leader appends nothing of its own', 'raft/src/core/leader.ts', {
      within: 'constructor',
      text: "this.append({ kind: 'leader', index: this.#noOpIndex, term })",
      replacement: ''
    }),
    bug('raft8', 'a new leader serves reads before it has committed anything', 'raft/src/core/leader.ts', {
      within: 'advanceCommitIndex',
      text: 'this.#reads.needsRound && this.hasCommittedInTerm',
      replacement: 'this.#reads.needsRound'
    }),
    bug('raft9', 'a snapshot has the wrong term', 'raft/src/core/raft.ts', {
      within: 'describeSnapshot',
      text: '{ index, term, membership: log.membershipAt(index) }',
      replacement: '{ index, term: this.term, membership: log.membershipAt(index) }'
    }),
    bug('raft12', 'two membership changes are in flight at once', 'raft/src/core/raft.ts', {
      within: 'changeMembership',
      text: "if (log.membershipIndex > commitIndex) return 'change-pending'",
      replacement: ''
    }),
    bug('raft13', 'a longer log counts more than a newer one', 'raft/src/core/entry.ts', {
      within: 'isUpToDate',
      text: 'a.term > b.term || (a.term === b.term && a.index >= b.index)',
      replacement: 'a.index >= b.index'
    }),
    bug('raft15', 'a late append truncates matching entries', 'raft/src/core/follower.ts', {
      within: '#appendEntries',
      text: 'entry.index <= commitIndex || log.matches(entry)',
      replacement: 'entry.index <= commitIndex'
    }),
    bug('raft16', 'a follower commits entries that its leader has not confirmed', 'raft/src/core/follower.ts', {
      within: 'handleAppendEntries',
      text: 'Math.max(this.#matchedIndex, lastIndex, commitIndex)',
      replacement: 'this.#state.log.lastIndex'
    }),
    bug('raft17', 'the log is forgotten before its snapshot is durable', 'raft/src/node/driver.ts', {
      within: 'takeSnapshot',
      text: 'this.#isSaving = true',
      replacement: 'this.#isSaving = true; storage.dropPrefix(snapshot.index)'
    }),
    bug('raft18', 'an fsync in flight confirms entries that were truncated', 'raft/src/core/durability.ts', {
      within: 'truncateFrom',
      text: 'for (const write of this.#pending) write.lastIndex = Math.min(write.lastIndex, last)',
      replacement: ''
    }),
    bug('raft20', 'the membership counts when it is committed, not when it is in the log', 'raft/src/core/leader.ts', {
      within: '#quorumValue',
      text: 'this.#state.log.membership',
      replacement: 'this.#state.log.membershipAt(this.#state.commitIndex)'
    }),
    bug('raft21', 'one that was removed and could still be needed never stands', 'raft/src/core/election.ts', {
      within: 'canCampaign',
      text: 'this.#state.isElectable',
      replacement: 'this.#state.isVoter'
    }),
    bug('raft22', 'the leader counts entries that a follower lost', 'raft/src/core/leader.ts', {
      within: 'handleAppendResponse',
      text: 'body.isRecovering',
      replacement: 'false'
    })
  ]),
  // Random seeds find these too rarely.
  ...killedBy('packages/raft/test/planted/transcripts.test.ts', [
    bug('raft3', 'entries of earlier terms are committed by counting', 'raft/src/core/leader.ts', {
      within: 'advanceCommitIndex',
      text: 'index > commitIndex && log.termAt(index) === term',
      replacement: 'index > commitIndex'
    }),
    bug('raft7', 'a read is served without confirming that this node is still the leader', 'raft/src/core/leader.ts', {
      within: 'advanceCommitIndex',
      text: 'this.#quorumValue(this.#round, follower => follower.ackedRound)',
      replacement: 'this.#round'
    }),
    bug('raft10', 'a truncated membership change stays in force', 'raft/src/core/log.ts', {
      within: 'truncateFrom',
      text: 'this.#members.truncateFrom(index)',
      replacement: ''
    }),
    bug('raft11', 'a leader changes the membership before it has committed anything', 'raft/src/core/raft.ts', {
      within: 'changeMembership',
      text: "if (this.#leader?.hasCommittedInTerm !== true) return 'not-ready'",
      replacement: ''
    }),
    bug('raft14', 'a node that has lost entries votes', 'raft/src/core/election.ts', {
      within: 'handleVoteRequest',
      text: 'canVote && isUpToDate(body.last, log.last) && recoverTo === null',
      replacement: 'canVote && isUpToDate(body.last, log.last)'
    }),
    bug('raft19', 'only the term is written, not the vote', 'raft/src/core/durability.ts', {
      within: 'nextWrite',
      text: 'isVoteNew ? vote : null',
      replacement: 'isVoteNew ? { term: vote.term, vote: null } : null'
    })
  ]),
  ...killedBy('packages/raft/test/storage/disk-storage.test.ts', [
    bug('raft23', 'a corrupt last entry is taken for a torn write', 'raft/src/storage/entry-log.ts', {
      within: 'withoutFalseAlarms',
      text: 'onTail(tail)',
      replacement: ''
    }),
    bug('raft24', 'the durable mark is never fsynced', 'raft/src/storage/entry-log.ts', {
      within: '#onDurable',
      text: '!this.#options.copy.isActive',
      replacement: 'false'
    })
  ])
]
