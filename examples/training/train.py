#!/usr/bin/env python3
"""Trains a small network, saves checkpoints, and resumes from the latest one after any kill."""

import argparse
import os
from pathlib import Path
from typing import Any

import torch  # type: ignore[import-not-found, unused-ignore]

KEEP = 2


def checkpoints(directory: Path) -> list[Path]:
    return sorted(directory.glob("step-*.pt"))


def save(directory: Path, state: dict[str, Any]) -> None:
    """A checkpoint gets its name only when it is complete, so a kill leaves no half one."""
    partial = directory / "partial"
    with partial.open("wb") as file:
        torch.save(state, file)
        file.flush()
        os.fsync(file.fileno())
    partial.replace(directory / f"step-{state['step']:09}.pt")

    # The new name must be durable before older checkpoints go.
    descriptor = os.open(directory, os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)
    for old in checkpoints(directory)[:-KEEP]:
        old.unlink()


def batch(step: int) -> tuple[Any, Any]:
    """Stands for your data. It depends on the step alone, so a resumed run sees the same batches."""
    inputs = torch.randn(64, 32, generator=torch.Generator().manual_seed(step))
    return inputs, inputs.sin().sum(dim=1, keepdim=True)


def train(directory: Path, steps: int, every: int) -> None:
    torch.manual_seed(0)
    model = torch.nn.Sequential(
        torch.nn.Linear(32, 512), torch.nn.ReLU(), torch.nn.Linear(512, 1)
    )
    optimizer = torch.optim.Adam(model.parameters())
    done = 0

    directory.mkdir(parents=True, exist_ok=True)
    if saved := checkpoints(directory):
        state = torch.load(saved[-1], weights_only=True)
        model.load_state_dict(state["model"])
        optimizer.load_state_dict(state["optimizer"])
        done = state["step"]
        print(f"resumed at step {done}", flush=True)

    for step in range(done + 1, steps + 1):
        inputs, targets = batch(step)
        loss = torch.nn.functional.mse_loss(model(inputs), targets)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        if step % every == 0 or step == steps:
            state = {"model": model.state_dict(), "optimizer": optimizer.state_dict()}
            save(directory, state | {"step": step})
            print(f"saved step {step}, loss {loss.item():.6f}", flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="where the checkpoints are")
    parser.add_argument("--steps", type=int, default=100_000)
    parser.add_argument("--every", type=int, default=5000, help="steps per checkpoint")
    arguments = parser.parse_args()
    train(arguments.directory, arguments.steps, arguments.every)
