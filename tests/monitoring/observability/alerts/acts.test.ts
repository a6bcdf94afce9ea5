import { expect, test } from 'vitest'
import { rules } from '../../alerts/shipped.ts'
import { namesOf } from './act.ts'
import { acts, nothingScraped } from './acts/index.ts'
import { whyUnprovoked } from './unprovoked.ts'

const provoked = [...acts, nothingScraped].flatMap(({ alerts }) => alerts)

test('every alert is provoked by an act, or there is a reason why not', () => {
  const forgotten = rules.alerts.filter(
    rule => whyUnprovoked(rule) === null && !namesOf(rule).some(name => provoked.includes(name))
  )
  expect(forgotten.map(rule => namesOf(rule)[1])).toEqual([])
})

test('no reason stands for an alert that an act provokes', () => {
  const needless = rules.alerts.filter(
    rule => whyUnprovoked(rule) !== null && namesOf(rule).some(name => provoked.includes(name))
  )
  expect(needless.map(({ alert }) => alert)).toEqual([])
})

test('acts expect only alerts that exist', () => {
  const known = new Set(rules.alerts.flatMap(namesOf))
  expect(provoked.filter(name => !known.has(name))).toEqual([])
})

test('acts have names of their own: they are the names of their clusters', () => {
  const names = [...acts, nothingScraped].map(({ name }) => name)
  expect(new Set(names).size).toBe(names.length)
})
