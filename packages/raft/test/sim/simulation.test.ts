import { expect, test } from 'vitest'
import { firstViolation } from './first-violation.ts'
import { simulateStorage } from './simulate-storage.ts'
import { type SimulationOptions, simulate } from './simulation.ts'

// `npm run test:long raft` runs thousands of seeds.
test('no fault violates a safety property, and the cluster recovers', () => {
  expect(firstViolation(25)).toBeNull()
})

test('the real storage on failing disks violates no safety property', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    expect({ seed, violation: (await simulateStorage({ seed, failures: 2 })).violation }).toEqual({
      seed,
      violation: null
    })
  }
})

test('the same seed is the same run, and another seed another one', () => {
  const outcomes = [7, 7, 8].map(seed => simulate({ seed }))
  expect(outcomes[1]).toEqual(outcomes[0])
  expect(outcomes[2]?.fingerprint).not.toBe(outcomes[0]?.fingerprint)
})

test('a transcript records the run and does not change it', () => {
  const lines: string[] = []
  expect(simulate({ seed: 7, print: line => void lines.push(line) })).toEqual(simulate({ seed: 7 }))
  expect(lines.join('\n')).toMatch(/n\d → n\d in term 1: vote for me/)
})

test('a kill at each step of each storage, one after the other, loses nothing', () => {
  const calm = { kill: 0, power: 0, blackout: 0, pause: 0, partition: 0, isolation: 0, oneWay: 0, stall: 0, rot: 0 }
  const options: SimulationOptions = {
    seed: 1,
    faultPeriodMs: 150,
    swarm: {
      voters: 3,
      clients: 1,
      rates: { ...calm, loss: 0, suspicion: 0, membership: 20, transfer: 10, snapshot: 20 },
      killAtPoint: 0,
      network: { loss: 0, doubling: 0, delayMsMax: 1 },
      diskMsMax: 0.5,
      isWriteLate: false,
      isClockSkewed: false,
      snapshotAfterBytes: 100,
      keepEntries: 0
    }
  }
  const { steps } = simulate(options)
  expect(steps).toBeGreaterThan(100)
  for (let killAtStep = 1; killAtStep <= steps; killAtStep++) {
    expect({ killAtStep, violation: simulate({ ...options, killAtStep }).violation }).toEqual({
      killAtStep,
      violation: null
    })
  }
})
