/**
 * Detects a process that spends most of its time paused, for example because its CPU quota is exhausted. Each pause can
 * be shorter than the heartbeat timeout, so the peers cannot detect the condition from silence alone.
 */

/** Event loop lag from which a late heartbeat tick counts as a pause. */
const PAUSE_MS_MIN = 100;
/** Upper limit of the time that one pause contributes, so that a single long pause does not look like repeated ones. */
const PAUSE_MS_MAX = 350;
/** Time constant of the moving average. */
const AVERAGING_MS = 2_000;
/** Fractions of time spent paused at which the condition starts and ends. */
const PAUSED_FRACTION = { start: 0.7, end: 0.3 } as const;

export class StallMonitor {
  #pausedFraction = 0;
  #isStalling = false;

  get isStalling(): boolean {
    return this.#isStalling;
  }

  /** Records a heartbeat tick that came `elapsedMs` after the previous one and was `lagMs` late. */
  beat(elapsedMs: number, lagMs: number): void {
    const weight = 1 - Math.exp(-Math.min(elapsedMs, PAUSE_MS_MAX) / AVERAGING_MS);
    this.#pausedFraction += weight * ((lagMs >= PAUSE_MS_MIN ? 1 : 0) - this.#pausedFraction);
    this.#isStalling = this.#pausedFraction > PAUSED_FRACTION[this.#isStalling ? 'end' : 'start'];
  }
}
