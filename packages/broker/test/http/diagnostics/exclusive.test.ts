import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { DiagnosticsLock } from '../../../src/http/diagnostics.ts'

test('admits one holder at a time, and a second release does not affect the next holder', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat({ max: 9 }), { maxLength: 100 }), steps => {
      const lock = new DiagnosticsLock()
      const exits: { readonly name: string; readonly release: () => void }[] = []
      let inside: string | null = null
      for (const [index, step] of steps.entries()) {
        if (step < 5) {
          const name = `n${index}`
          const release = lock.tryAcquire(name)
          expect(release === null).toBe(inside !== null)
          if (release !== null) {
            exits.push({ name, release })
            inside = name
          }
        } else {
          const exit = exits[step % Math.max(1, exits.length)]
          exit?.release()
          if (exit?.name === inside) inside = null
        }
        expect(lock.current).toBe(inside)
      }
    })
  )
})
