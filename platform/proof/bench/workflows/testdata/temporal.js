import { proxyActivities } from "@temporalio/workflow";

const { add } = proxyActivities({ startToCloseTimeout: "1 minute" });

/** @param {number} n */
export async function saga(n) {
  for (let step = 0; step < 3; step++) n = await add(n);
  return n;
}
