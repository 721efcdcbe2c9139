namespace MiniMilvus.Course.Solution;

/// <summary>
/// Block i is the object SEGMENT/i. Puts overlap, so a crash can leave holes. Blocks are acknowledged in order, so the log ends at the
/// first hole, and one fence there stops the writer (W2, W3).
/// </summary>
internal sealed class MemoryBuffer(Bucket bucket, string segment, FlushPolicy policy, IClock clock) : IMemoryBuffer
{
    private const string Fence = "fence";
    private const int RetryMs = 10;

    /// <summary>The acknowledgments of the newest blocks. A block is put once the block that it pushes out is acknowledged.</summary>
    private readonly Queue<Task> _window = new(Enumerable.Repeat(Task.CompletedTask, policy.RequestsMax));
    private Block? _open;
    private int _blocks;

    public Task AppendAsync(Message message)
    {
        if (_open is null)
        {
            _open = new($"{segment}/{_blocks++}", [], new());
            _window.Enqueue(WriteAsync(_open, previous: _window.Last(), slot: _window.Dequeue()));
        }

        var (block, acknowledgment) = (_open, _window.Last());
        block.Messages.Add(message);
        if (block.Messages.Count == policy.BlockMessagesMax)
        {
            _open = null;
            block.Full.SetResult();
        }

        return acknowledgment;
    }

    public async Task<IReadOnlyList<Message>> RecoverAsync()
    {
        var messages = new List<Message>();
        for (var number = 0; ; number++)
        {
            // A get costs a twelfth of a put. The writer may still fill the hole between the two.
            var key = $"{segment}/{number}";
            var content = await RetryAsync(() => bucket.GetAsync(key)) ?? await ClaimAsync(key, Fence);
            if (content == Fence)
            {
                return messages;
            }

            messages.AddRange(Message.Decode(content!));
        }
    }

    private async Task WriteAsync(Block block, Task previous, Task slot)
    {
        await Task.WhenAny(block.Full.Task, clock.DelayAsync(policy.IntervalMs));
        await slot;
        _open = _open == block ? null : _open;
        var content = Message.Encode(block.Messages);
        var stored = await ClaimAsync(block.Key, content);

        // The put may have landed behind a hole. If the previous block has failed, this one fails with it (W2).
        await previous;
        if (stored != content)
        {
            throw new FencedException($"{segment} is fenced");
        }
    }

    /// <summary>As in chapter 7: puts a value if the key is free, and returns what the key holds (W14).</summary>
    private Task<string?> ClaimAsync(string key, string value) =>
        RetryAsync(async () => await bucket.PutIfAbsentAsync(key, value) ? value : await bucket.GetAsync(key));

    private async Task<string?> RetryAsync(Func<Task<string?>> request)
    {
        while (true)
        {
            try
            {
                return await request();
            }
            catch (IOException)
            {
                await clock.DelayAsync(RetryMs);
            }
        }
    }

    private sealed record Block(string Key, List<Message> Messages, TaskCompletionSource Full);
}

/// <summary>
/// The stores hold the messages in chunks of a fixed size, and lose a chunk only when the bucket has all of it (S3). The number of messages
/// in the bucket therefore tells a recovery which chunk comes next.
/// </summary>
internal sealed class QuorumBuffer(
    IQuorumSegments stores, IMemoryBuffer uploads, string segment, FlushPolicy policy, NewGroupCommit newGroupCommit)
    : IQuorumBuffer, IAppender
{
    private readonly int _chunkSize = policy.BlockMessagesMax;
    private IGroupCommit? _groupCommit;
    private int _messages, _records;

    public Task AppendAsync(Message message) => (_groupCommit ??= newGroupCommit(this)).AppendAsync(message);

    public async Task<IReadOnlyList<Message>> RecoverAsync()
    {
        // The uploads are fenced first, so the writer can no longer delete a chunk that is still to be read.
        var uploaded = await uploads.RecoverAsync();
        var messages = uploaded.SkipLast(uploaded.Count % _chunkSize).ToList();
        while (true)
        {
            // The writer begins a chunk only after it has filled the previous one, so a fence in an incomplete chunk stops it (W3).
            var (chunk, end) = (ChunkOf(messages.Count), messages.Count + _chunkSize);
            messages.AddRange((await stores.ReadAsync(chunk, await stores.FenceAsync(chunk))).SelectMany(Message.Decode));
            if (messages.Count < end)
            {
                return messages;
            }
        }
    }

    async Task IAppender.AppendAsync(IReadOnlyList<Message> group)
    {
        for (var done = 0; done < group.Count;)
        {
            var (chunk, part) = (ChunkOf(_messages), group.Skip(done).Take(_chunkSize - (_messages % _chunkSize)).ToList());
            await stores.AppendAsync(chunk, _records++, Message.Encode(part));
            (done, _messages) = (done + part.Count, _messages + part.Count);
            var uploaded = Task.WhenAll(part.ConvertAll(uploads.AppendAsync));
            if (_messages % _chunkSize == 0)
            {
                _ = FreeAsync(uploaded, chunk, _records);
                _records = 0;
            }
        }
    }

    /// <summary>If the upload is fenced, the chunk must stay. If the delete fails, it only wastes space.</summary>
    private async Task FreeAsync(Task uploaded, string chunk, int records)
    {
        await uploaded;
        await stores.DeleteAsync(chunk, records);
    }

    private string ChunkOf(int message) => $"{segment}.{message / _chunkSize}";
}
