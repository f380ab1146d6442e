import assert from 'node:assert/strict';
import axe from 'axe-core';
import { server, timeoutMs } from './mesh.js';

/** Opens a tab that records what no test may cause: script errors, CSP violations, alerts and requests to other origins. */
export async function openTab(browser) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, colorScheme: 'light', reducedMotion: 'reduce' });
  page.setDefaultTimeout(timeoutMs);
  const problems = [];
  page.on('pageerror', (error) => problems.push(error.stack));
  page.on('dialog', (dialog) => {
    problems.push(`${dialog.type()}: ${dialog.message()}`);
    return dialog.accept();
  });
  page.on('request', (request) => new URL(request.url()).origin === server || problems.push(`request to ${request.url()}`));
  page.on('requestfailed', (request) => {
    const { errorText } = request.failure();
    if (errorText !== 'net::ERR_ABORTED') console.log(`${errorText}: ${request.url()}`);
  });
  await page.exposeFunction('reportProblem', (problem) => problems.push(problem));
  await page.addInitScript(() => addEventListener('securitypolicyviolation', ({ violatedDirective, blockedURI, sourceFile }) =>
    window.reportProblem(`CSP: ${violatedDirective} blocked ${blockedURI} in ${sourceFile}`)));
  return { page, problems };
}

/** Follows a link within the app, which is much faster than loading it again. */
export const follow = (page, path) => page.evaluate((url) => {
  history.pushState(null, '', url);
  dispatchEvent(new PopStateEvent('popstate'));
}, `/ui/${path}`);

/** Checks the loaded page with all of axe's default rules, or only the given ones. */
export async function assertAccessible(page, rules) {
  await page.locator('.skeleton').first().waitFor({ state: 'detached' });
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source);
  const violations = await page.evaluate(async (runOnly) => {
    await Promise.allSettled(document.getAnimations().filter((a) => a instanceof CSSTransition).map((a) => a.finished));
    const { violations } = await window.axe.run({ runOnly, resultTypes: ['violations'], preload: false });
    return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`));
  }, rules);
  assert.deepEqual(violations, [], `${page.url()}\n${violations.join('\n')}`);
}

/** What a user would have to scroll sideways to see: the page itself, and content that is wider than a box that cuts it off. */
export async function clippedContent(page) {
  await page.locator('.skeleton').first().waitFor({ state: 'detached' });
  return page.evaluate(() => {
    const cutsOff = (element) => {
      const { overflowX, textOverflow, clipPath } = getComputedStyle(element);
      return overflowX !== 'visible' && textOverflow !== 'ellipsis' && clipPath === 'none';
    };
    // The map is panned, and a text field scrolls with its caret.
    const boxes = [...document.querySelectorAll('main *:not(.map-canvas, .map-canvas *, input, textarea, select)')].filter(cutsOff);
    return [document.documentElement, ...boxes].filter((box) => box.scrollWidth > box.clientWidth)
      .map((box) => `${box.ariaLabel ?? (box.className || box.tagName)}: ${box.scrollWidth} px in ${box.clientWidth}`);
  });
}

/** The number of pixels on the canvases within `locator` that have the color of a custom property; with `area`, only within that box. */
export const countPixels = (locator, property, area) => locator.evaluate((element, [name, box]) => {
  const color = getComputedStyle(element).getPropertyValue(name).trim();
  const wanted = [1, 3, 5].map((at) => parseInt(color.slice(at, at + 2), 16));
  let count = 0;
  for (const canvas of element.querySelectorAll('canvas')) {
    const origin = canvas.getBoundingClientRect();
    const rectangle = box ? [box.x - origin.x, box.y - origin.y, box.width, box.height] : [0, 0, canvas.width, canvas.height];
    const { data } = canvas.getContext('2d').getImageData(...rectangle);
    for (let at = 0; at < data.length; at += 4) {
      if (data[at + 3] > 200 && wanted.every((value, channel) => Math.abs(data[at + channel] - value) < 8)) count++;
    }
  }
  return count;
}, [property, area]);
