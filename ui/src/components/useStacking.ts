import { useLayoutEffect, useRef } from 'preact/hooks';

/**
 * A ref for a table's container. It gets the class "stacked" if the columns do not fit, which depends on the data as much as on the
 * screen. It keeps the class until its width changes, so that the layout does not flip with every refresh.
 */
export function useStacking() {
  const container = useRef<HTMLDivElement>(null);
  const measuredWidth = useRef(0);
  const measure = (element: HTMLElement) => {
    if (element.clientWidth !== measuredWidth.current) element.classList.remove('stacked');
    measuredWidth.current = element.clientWidth;
    if (element.scrollWidth > element.clientWidth) element.classList.add('stacked');
  };

  useLayoutEffect(() => {
    const element = container.current;
    if (!element) return;
    measure(element);
    // An observer's own callback must not resize what it observes.
    const observer = new ResizeObserver(() => requestAnimationFrame(() => measure(element)));
    for (const observed of [element, ...element.children]) observer.observe(observed);
    return () => observer.disconnect();
  });
  return container;
}
