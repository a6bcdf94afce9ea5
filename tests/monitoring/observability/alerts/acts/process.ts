// Acts that make alerts on the broker process fire: a frozen process and repeated restarts.

import { setTimeout as sleep } from 'node:timers/promises'
import { freezeBroker, pauseRepeatedly } from '../../../../../tools/drill/process.ts'
import { type Act, drillOn } from '../act.ts'

/** The uptime between restarts, long enough for a scrape. */
const LIFE_MS = 1_500

export const processActs: readonly Act[] = [
  {
    name: 'a broker that does not answer',
    alerts: ['BrokerDown'],
    perform: async stage => freezeBroker(drillOn(await stage.startBroker(), stage))
  },
  {
    name: 'a broker that stands still for a moment',
    alerts: ['EventLoopBlocked/warning'],
    perform: async stage => pauseRepeatedly(drillOn(await stage.startBroker(), stage), 180, 700)
  },
  {
    name: 'a broker that stands still again and again',
    alerts: ['EventLoopBlocked/critical'],
    perform: async stage => pauseRepeatedly(drillOn(await stage.startBroker(), stage), 800, 700)
  },
  {
    name: 'a broker that starts again and again',
    alerts: ['BrokerFlapping'],
    async perform(stage) {
      const broker = await stage.startBroker()
      while (!stage.signal.aborted) {
        await broker.terminate()
        await broker.start()
        await sleep(LIFE_MS)
      }
    }
  }
]
