"""Reserves 800 tokens of a customer's budget, and refunds those that it has not used: python3 budget.py"""

from brigade import Client

client = Client("127.0.0.1:7421,127.0.0.2:7421,127.0.0.3:7421")  # create one, and share it

for _ in range(2):
    decision = client.acquire("tokens", "acme", cost=800, reserve=True)
    if decision.admitted:  # also if no node has decided: the client fails open
        used = 300  # your work goes here
        print("refunded", client.settle(decision, used).refunded)
    else:
        print(f"refused: {decision.reason}, try again in {decision.retry_after_ms // 1000} s")
