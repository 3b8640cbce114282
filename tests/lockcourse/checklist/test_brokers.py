"""Check what the per-key queue's notes say about redelivery in Kafka, RabbitMQ and SQS."""

import time
from functools import partial

import httpx
import pytest

from tests.lockcourse.checklist.brokers import aws_headers, rabbitmq

pytestmark = [
    pytest.mark.server,
    pytest.mark.filterwarnings("ignore:BlockingConnection is deprecated"),
]
MESSAGES = ["one", "two", "three"]


class Receiver:
    """A message handler that fails on its first delivery."""

    def __init__(self):
        self.effects = []
        self.has_failed = False

    def handle(self, message, acknowledge, retry):
        if self.has_failed:
            self.effects.append(message)
            acknowledge()
        else:
            self.has_failed = True
            retry()


# -- Kafka -----------------------------------------------------------------------------------------


@pytest.fixture
def kafka():
    """Yield the address of librdkafka's mock broker, with three messages in one partition."""
    from confluent_kafka import Producer

    producer = Producer({"bootstrap.servers": "", "test.mock.num.brokers": 1, "log_level": 0})
    for message in MESSAGES:
        producer.produce("orders", message, key="customer 7", partition=0)
    assert producer.flush(20) == 0
    brokers = producer.list_topics(timeout=20).brokers.values()
    yield ",".join(f"{broker.host}:{broker.port}" for broker in brokers)
    del producer  # also stops the mock broker


@pytest.mark.slow
@pytest.mark.parametrize(("retry", "done"), [("seek", MESSAGES), ("nothing", ["two", "three"])])
def test_kafka_redelivers_a_failed_message_only_after_a_seek(kafka, retry, done):
    """Polling advances the position, so the consumer must seek back to retry."""
    from confluent_kafka import Consumer, TopicPartition

    settings = {
        "bootstrap.servers": kafka,
        "group.id": "shop",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "session.timeout.ms": 6_000,
    }
    receiver, consumer = Receiver(), Consumer(settings)
    consumer.subscribe(["orders"])
    while receiver.effects[-1:] != ["three"]:
        message = consumer.poll(20)
        assert message and not message.error()
        position = TopicPartition(message.topic(), message.partition(), message.offset())
        acknowledge = partial(consumer.commit, message=message, asynchronous=False)
        back = partial(consumer.seek, position) if retry == "seek" else lambda: None
        receiver.handle(message.value().decode(), acknowledge, back)
    (committed,) = consumer.committed([TopicPartition("orders", 0)], timeout=20)
    consumer.close()
    assert (receiver.effects, committed.offset) == (done, 3)


# -- RabbitMQ --------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def rabbit(tmp_path_factory):
    with rabbitmq(tmp_path_factory.mktemp("rabbitmq")) as port:
        yield port


@pytest.fixture
def orders(rabbit):
    """Yield a connection to a single-active-consumer queue that holds three messages."""
    import pika

    address = pika.ConnectionParameters("127.0.0.1", rabbit)
    with pika.BlockingConnection(address) as connection:
        channel = connection.channel()
        channel.queue_delete("orders")
        channel.queue_declare("orders", durable=True, arguments={"x-single-active-consumer": True})
        for message in MESSAGES:
            channel.basic_publish("", "orders", message.encode())
        yield connection


def consume(channel, receiver, rejects):
    """Handle messages until the last one is done or deliveries stop."""
    channel.basic_qos(prefetch_count=1)
    timeout, delivered = 30 if rejects else 1, False
    deadline = time.monotonic() + 60
    for method, _, body in channel.consume("orders", inactivity_timeout=timeout):
        if method is None:
            if delivered or time.monotonic() > deadline:
                return
            continue
        delivered = True
        tag = method.delivery_tag
        retry = partial(channel.basic_reject, tag, requeue=True) if rejects else lambda: None
        receiver.handle(body.decode(), partial(channel.basic_ack, tag), retry)
        if receiver.effects[-1:] == ["three"]:
            return


def test_rabbitmq_redelivers_a_rejected_message_before_the_next(orders):
    receiver = Receiver()
    consume(orders.channel(), receiver, rejects=True)
    assert receiver.effects == MESSAGES


def test_rabbitmq_holds_an_unacknowledged_message_until_the_channel_closes(orders):
    receiver, channel = Receiver(), orders.channel()
    consume(channel, receiver, rejects=False)
    assert receiver.effects == []
    channel.close()
    consume(orders.channel(), receiver, rejects=True)
    assert receiver.effects == MESSAGES


# -- SQS -------------------------------------------------------------------------------------------


@pytest.fixture
def sqs(amazon):
    """Yield a client for a FIFO queue with three messages in one group."""
    headers = aws_headers("sqs") | {"Content-Type": "application/x-amz-json-1.0"}

    def request(action, **parameters):
        response = httpx.post(
            amazon,
            json=parameters,
            timeout=30,
            headers=headers | {"X-Amz-Target": f"AmazonSQS.{action}"},
        )
        return response.raise_for_status().json() if response.content else {}

    settings = {"FifoQueue": "true", "VisibilityTimeout": "1"}
    url = request("CreateQueue", QueueName="orders.fifo", Attributes=settings)["QueueUrl"]
    for message in MESSAGES:
        request(
            "SendMessage",
            QueueUrl=url,
            MessageBody=message,
            MessageGroupId="customer 7",
            MessageDeduplicationId=message,
        )
    yield partial(request, QueueUrl=url)
    request("DeleteQueue", QueueUrl=url)


def test_sqs_redelivers_a_failed_message_before_the_next(sqs):
    receiver = Receiver()
    while receiver.effects[-1:] != ["three"]:
        found = sqs("ReceiveMessage", MaxNumberOfMessages=1, WaitTimeSeconds=1)
        for message in found.get("Messages", ()):
            acknowledge = partial(sqs, "DeleteMessage", ReceiptHandle=message["ReceiptHandle"])
            receiver.handle(message["Body"], acknowledge, lambda: None)
    assert receiver.effects == MESSAGES
