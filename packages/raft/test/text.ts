// Formats messages and entries for transcripts.
import type { Entry, Membership, Position } from '../src/core/entry.ts'
import { isTransfer, type NodeMessage } from '../src/node/interfaces.ts'

export function positionText({ index, term }: Position): string {
  return `${index}@${term}`
}

export function membershipText({ voters, learners }: Membership): string {
  const names = [...voters.map(({ id }) => id), ...learners.map(({ id }) => `${id} (learner)`)]
  return names.join(' ')
}

export function entryText(entry: Entry): string {
  const position = positionText(entry)
  if (entry.kind === 'leader') return `${position} leader`
  if (entry.kind === 'membership') return `${position} members ${membershipText(entry.membership)}`
  return `${position} ${Buffer.from(entry.command).toString()}`
}

export function entriesText(entries: readonly Entry[]): string {
  return entries.length === 0 ? 'nothing' : entries.map(entryText).join(', ')
}

export function messageText(message: NodeMessage): string {
  const term = isTransfer(message) ? '' : ` in term ${message.term}`
  return `${message.from} → ${message.to}${term}: ${bodyText(message.body)}`
}

function bodyText(body: NodeMessage['body']): string {
  switch (body.kind) {
    case 'pre-vote':
      return `would you vote for me? My log ends at ${positionText(body.last)}`
    case 'pre-vote-result':
      return body.isGranted ? 'I would vote for you' : 'I would not vote for you'
    case 'vote':
      return `vote for me${body.isTransfer ? ', the leader wants it' : ''}. My log ends at ${positionText(body.last)}`
    case 'vote-result':
      return body.isGranted ? 'you have my vote' : 'no vote'
    case 'append':
      return `after ${positionText(body.previous)} append ${entriesText(body.entries)}; committed up to ${body.commitIndex}`
    case 'commit':
      return `committed up to ${body.commitIndex}`
    case 'append-result':
      return body.outcome === 'accepted'
        ? `durable up to ${positionText(body.at)}`
        : `I lack ${body.previousIndex}, and have at most ${positionText(body.at)}${body.isRecovering ? '; I have lost entries' : ''}`
    case 'heartbeat':
      return `heartbeat ${body.round}, committed up to ${body.commitIndex}`
    case 'heartbeat-result':
      return `heard heartbeat ${body.round}`
    case 'snapshot-offer':
      return `fetch the snapshot of ${positionText(body.snapshot)}`
    case 'timeout-now':
      return 'stand for election now'
    case 'snapshot-request':
      return `send piece ${body.piece} of snapshot ${positionText(body.snapshot)}`
    case 'snapshot-piece':
      return `piece ${body.piece} of ${body.pieceCount} of snapshot ${positionText(body.snapshot)}`
  }
}
