namespace MiniMilvus.Course.Starter;

/// <summary>Chapter 13. Ignores the policy: the group commit of chapter 2 keeps one put of chapter 7 in flight.</summary>
internal sealed class MemoryBuffer(
    Bucket bucket, string segment, FlushPolicy policy, IClock clock, IObjectSegments objects, NewGroupCommit newGroupCommit)
    : IMemoryBuffer, IAppender
{
    private IGroupCommit? _groupCommit;
    private int _records;

    public Task AppendAsync(Message message) => (_groupCommit ??= newGroupCommit(this)).AppendAsync(message);

    public async Task<IReadOnlyList<Message>> RecoverAsync() =>
        [.. (await objects.ReadAsync(segment, await objects.FenceAsync(segment))).SelectMany(Message.Decode)];

    Task IAppender.AppendAsync(IReadOnlyList<Message> group) => objects.AppendAsync(segment, _records++, Message.Encode(group));
}

/// <summary>Chapter 13. Does not use the log stores, so every client waits for the bucket.</summary>
internal sealed class QuorumBuffer(
    IQuorumSegments stores, IMemoryBuffer uploads, string segment, FlushPolicy policy, NewGroupCommit newGroupCommit) : IQuorumBuffer
{
    public Task AppendAsync(Message message) => uploads.AppendAsync(message);

    public Task<IReadOnlyList<Message>> RecoverAsync() => uploads.RecoverAsync();
}
