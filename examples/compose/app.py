"""The application of compose.yaml: it reports when it gains and loses leadership."""

import tenure


def lead(hold):
    print(f"acquired leadership with token {hold.token}")
    hold.wait()
    print("lost leadership")


tenure.run(lead)
