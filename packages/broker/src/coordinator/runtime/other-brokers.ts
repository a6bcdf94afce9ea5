// What a coordinator needs of the brokers that lead what is not led here.
import type { RpcName } from '../../inter-broker/table.ts'

export interface OtherBrokers {
  /** Null: this broker leads it, or none does. */
  leaderOf(topic: string, index: number): number | null
  /** Has another broker carry out one of its `Services`. Rejects with CoordinatorError, also when it is not there. */
  ask(brokerId: number, name: RpcName, args: readonly unknown[]): Promise<unknown>
}

/** By name, what this broker does when others ask. Arguments and answers are data. */
export type Services = ReadonlyMap<RpcName, (...args: never[]) => Promise<unknown>>
