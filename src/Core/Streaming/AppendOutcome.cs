namespace MiniMilvus.Core.Streaming;

/// <summary>What the owner of a log did with an append: <see cref="Written"/>, <see cref="Repeated"/> or <see cref="Stale"/>.</summary>
public closed record AppendOutcome;
