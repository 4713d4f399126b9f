"""The Python client of otpd. It wraps libotpd, which has the connection and all rules of the protocol.

The manual is https://github.com/otpd/otpd/blob/main/docs/games/python.md.
"""

from ._client import Client
from ._objects import Entry, Interest, Object
from ._predictor import Flight, Predictor
from ._requests import Closed, Error, Request
from ._timeline import Drawn, Timeline

__all__ = [
    "Client",
    "Closed",
    "Drawn",
    "Entry",
    "Error",
    "Flight",
    "Interest",
    "Object",
    "Predictor",
    "Request",
    "Timeline",
]
