import{i as e}from"./columns-5K519tP2.js";import{t}from"./shape-PlUB8eTR.js";var n=e=>e.replaceAll(/[^A-Za-z0-9_]/g,`_`),r=e=>e.length>0?e:[{name:`id`,type:`STRING`}],i=t=>e(r(t)[0]?.name??``);function a(t,n){let i=r(n).map(t=>`${e(t.name)} ${t.type}`);return`CREATE TABLE ${e(t)} (${i.join(`, `)})
WITH ('connector' = 'topic', 'topic' = '${t}', 'format' = 'json');`}function o(e){return!e.type&&!e.aggregate&&(e.inputs?.length??0)>0}var s=[{id:`generated`,name:`Generated data`,about:`SQL: revenue per product from random orders. Requires no topics or setup.`,text:()=>`SET 'pipeline.name' = 'sample-orders';
SET 'execution.checkpointing.interval' = '1 s';

CREATE TABLE orders (product INT, cents INT)
WITH (
  'connector' = 'datagen', 'rows-per-second' = '100',
  'fields.product.min' = '1', 'fields.product.max' = '6',
  'fields.cents.min' = '100', 'fields.cents.max' = '9900'
);

CREATE MATERIALIZED VIEW sample_revenue AS
SELECT ELT(product, 'books', 'coffee', 'games', 'music', 'shoes', 'tools') AS product,
       COUNT(*) AS orders, CAST(SUM(cents * 0.01) AS DECIMAL(18, 2)) AS revenue
FROM orders GROUP BY ELT(product, 'books', 'coffee', 'games', 'music', 'shoes', 'tools');
`},{id:`count`,name:`Count by key`,about:`SQL: a materialized view that you can query with weir sql or a PostgreSQL client.`,text:({topic:t,columns:r})=>`SET 'pipeline.name' = '${n(t)}-counts';

${a(t,r)}

CREATE MATERIALIZED VIEW ${n(t)}_counts AS
SELECT ${i(r)}, COUNT(*) AS record_count FROM ${e(t)} GROUP BY ${i(r)};
`},{id:`filter`,name:`Filter into another topic`,about:`SQL: copies the records that match a condition as they arrive.`,text:({topic:t,columns:r})=>`SET 'pipeline.name' = '${n(t)}-filtered';

-- Only the declared columns are copied. Declare every field that you want to keep in both tables.
${a(t,r)}

${a(`${t}-filtered`,r)}

INSERT INTO ${e(`${t}-filtered`)}
SELECT * FROM ${e(t)} WHERE ${i(r)} IS NOT NULL;
`},{id:`function`,name:`Function from a module`,about:`Pipeline file: your code in Go, Python, TypeScript, Java, Rust or C, with state and timers.`,text:({topic:e,module:r,function:i})=>i&&function(e,r,i){let a=n(i.name),o=`pipeline: ${n(r)}-${a}
module: ${JSON.stringify(r)}
`;if(i.type)return`${o}
# Runs all stateful functions of the module. Send them messages from the Functions page.
functions: {}
`;let s=i.inputs??[],c=s.map((r,i)=>{let a=!r.broadcast&&t(r.columns??``).find(e=>e.type===`timestamp`&&!e.nullable),o=[`topic: ${i===0?e:`${e}-${n(r.name)}`}`,`format: json`,`columns: ${JSON.stringify(r.columns??``)}`,...a?[`event_time: ${JSON.stringify(a.name)}`]:[]];return`  ${n(r.name)}_source:
${o.map(e=>`    ${e}
`).join(``)}`}),l=s.length===1?`input: ${n(s[0]?.name??``)}_source`:`inputs: {${s.map(e=>`${JSON.stringify(e.name)}: ${n(e.name)}_source`).join(`, `)}}`,u=(i.outputs??[]).map((e,t)=>`  ${n(e.name)}_sink:
    topic: ${a}-${n(e.name)}
    input: ${t===0?a:`${a}.${e.name}`}
    format: json
`);return`${o}
sources:
${c.join(``)}
operators:
  ${a}:
    function: ${JSON.stringify(i.name)}
    ${l}
${u.length>0?`
sinks:
${u.join(``)}`:``}`}(e,r,i)}];export{a as n,s as r,o as t};