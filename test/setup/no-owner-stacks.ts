import React from 'react';

// React's development build captures a stack trace for each of the first 10,000 elements of every second (`jsxDEV` and
// `createElement` in React 19.3). That is a quarter of a frame's cost, and more on a slow machine. The traces only
// decorate warnings, which are still printed. React has no option for this, so its counter is kept above the limit.
const internals: object = Reflect.get(React, '__CLIENT_INTERNALS_DO_NOT_USE_OR_WARN_USERS_THEY_CANNOT_UPGRADE');
Object.defineProperty(internals, 'recentlyCreatedOwnerStacks', { get: () => Infinity, set() {} });
