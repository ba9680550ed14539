"""The traffic that trains a release's profile still fits the program."""

from lib.training import train


def test_every_protocol_answers_the_training() -> None:
    answered = train(30)
    assert min(answered[protocol] for protocol in ("redis", "http", "grpc")) >= 30
