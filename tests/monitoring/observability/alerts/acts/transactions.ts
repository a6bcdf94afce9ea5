// Acts that make the alerts of transactions fire: the drills, on brokers of their own.
import { transactionScenarios } from '../../../../../tools/drill/transactions.ts'
import { type Act, drillOn } from '../act.ts'

export const transactionActs: readonly Act[] = transactionScenarios.map(({ name, alerts, run }) => ({
  name,
  alerts,
  async perform(stage) {
    await run(drillOn(await stage.startBroker(), stage))
  }
}))
