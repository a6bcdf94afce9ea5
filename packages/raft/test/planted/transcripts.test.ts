import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { replay } from '../transcripts/replay.ts'

function isKept(name: string): void {
  const transcript = readFileSync(new URL(`../../testdata/${name}.txt`, import.meta.url), 'utf8')
  expect(replay(transcript)).toBe(transcript)
}

test('planted: a read is served without confirming that this node is still the leader', () => {
  isKept('pitfall-stale-read')
})

test('planted: a truncated membership change stays in force', () => {
  isKept('pitfall-change-reverted')
})

test('planted: a leader changes the membership before it has committed anything', () => {
  isKept('pitfall-change-before-commit')
})

test('planted: a node that has lost entries votes', () => {
  isKept('pitfall-lost-entries')
})

test('planted: only the term is written, not the vote', () => {
  isKept('pitfall-forgotten-vote')
})

test('planted: entries of earlier terms are committed by counting', () => {
  isKept('figure-8-earlier-terms')
})
