-- http-request lua.brigade LIMIT[&by=...]: sets txn.limited, txn.busy and txn.retry_after when Brigade refuses.
core.register_action("brigade", {"http-req"}, function(txn, limit)
  local answer = core.httpclient():get{
    url = "http://127.0.0.1:7429/v1/check/" .. limit .. "&id=" .. txn.f:uuid(),
    headers = {["x-forwarded-for"] = {txn.sf:src()},     -- add each header that `by` names
               ["x-customer"] = {txn:get_var("txn.customer") or "-"}},
    timeout = 300}
  local reason = answer and answer.headers and answer.headers["brigade-reason"]
  if reason or answer and answer.status >= 400 and answer.status < 500 then
    local after = answer.headers["retry-after"]
    txn:set_var("txn.retry_after", after and after[0] or "")
    txn:set_var("txn.limited", true)
    txn:set_var("txn.busy", answer.status == 503)
  end
end, 1)
