namespace MiniMilvus.Course.Tests.OtherDesign;

/// <summary>A sliding window of blocks. A block that is due keeps filling until the window has room for it.</summary>
internal sealed class OtherMemoryBuffer(Bucket bucket, string segment, FlushPolicy policy, IClock clock) : IMemoryBuffer
{
    private const string Fence = "fence";
    private readonly Queue<Block> _waiting = new();
    private readonly Queue<Block> _window = new();
    private Block? _open;
    private Exception? _failure;
    private int _blocks;

    public Task AppendAsync(Message message)
    {
        if (_failure is not null)
        {
            return Task.FromException(_failure);
        }

        if (_open is null)
        {
            _open = new Block(_blocks++);
            _waiting.Enqueue(_open);
            _ = ExpireAsync(_open);
        }

        var answer = new TaskCompletionSource();
        _open.Messages.Add(message);
        _open.Answers.Add(answer);
        if (_open.Messages.Count == policy.BlockMessagesMax)
        {
            _open.IsDue = true;
            _open = null;
            Send();
        }

        return answer.Task;
    }

    public async Task<IReadOnlyList<Message>> RecoverAsync()
    {
        var messages = new List<Message>();
        for (var index = 0; ; index++)
        {
            var text = await GetAsync(index) ?? await ClaimAsync(index, Fence);
            if (text == Fence)
            {
                return messages;
            }

            messages.AddRange(Message.Decode(text));
        }
    }

    private static async Task<T> RetryAsync<T>(Func<Task<T>> request)
    {
        while (true)
        {
            try
            {
                return await request();
            }
            catch (IOException)
            {
                // The outcome is unknown, and repeating the request is harmless.
            }
        }
    }

    private async Task ExpireAsync(Block block)
    {
        await clock.DelayAsync(policy.IntervalMs);
        block.IsDue = true;
        Send();
    }

    private void Send()
    {
        while (_failure is null && _window.Count < policy.RequestsMax && _waiting.TryPeek(out var block) && block.IsDue)
        {
            if (block == _open)
            {
                _open = null;
            }

            _window.Enqueue(_waiting.Dequeue());
            _ = PutAsync(block);
        }
    }

    private async Task PutAsync(Block block)
    {
        var text = Message.Encode(block.Messages);
        block.IsStored = await ClaimAsync(block.Index, text) == text;
        while (_failure is null && _window.TryPeek(out var first) && first.IsStored is { } isStored)
        {
            if (isStored)
            {
                _window.Dequeue().Answers.ForEach(answer => answer.SetResult());
            }
            else
            {
                Fail(new FencedException($"a recovery has fenced {segment}"));
            }
        }

        Send();
    }

    private void Fail(Exception failure)
    {
        _failure = failure;
        foreach (var answer in _window.Concat(_waiting).SelectMany(block => block.Answers))
        {
            answer.SetException(failure);
        }
    }

    private async Task<string> ClaimAsync(int index, string text) =>
        await RetryAsync(() => bucket.PutIfAbsentAsync(Key(index), text)) ? text : (await GetAsync(index))!;

    private Task<string?> GetAsync(int index) => RetryAsync(() => bucket.GetAsync(Key(index)));

    private string Key(int index) => $"{segment}/{index}";

    private sealed class Block(int index)
    {
        public int Index => index;

        public List<Message> Messages { get; } = [];

        public List<TaskCompletionSource> Answers { get; } = [];

        public bool IsDue { get; set; }

        public bool? IsStored { get; set; }
    }
}

/// <summary>Every chunk has the same number of messages, so the number of a message determines its chunk.</summary>
internal sealed class OtherQuorumBuffer(
    IQuorumSegments stores, IMemoryBuffer uploads, string segment, FlushPolicy policy, NewGroupCommit newGroupCommit)
    : IQuorumBuffer, IAppender
{
    private IGroupCommit? _groupCommit;
    private int _messages;
    private int _records;

    private int ChunkSize => 2 * policy.BlockMessagesMax;

    public Task AppendAsync(Message message) => (_groupCommit ??= newGroupCommit(this)).AppendAsync(message);

    public async Task<IReadOnlyList<Message>> RecoverAsync()
    {
        // The bucket comes first: once it is fenced, the writer cannot delete a chunk that is still needed.
        var messages = (await uploads.RecoverAsync()).ToList();
        for (var chunk = messages.Count / ChunkSize; ; chunk++)
        {
            var length = await stores.FenceAsync(Name(chunk));
            var found = (await stores.ReadAsync(Name(chunk), length)).SelectMany(Message.Decode).ToList();
            messages.AddRange(found.Skip(messages.Count - (chunk * ChunkSize)));
            if (found.Count < ChunkSize)
            {
                return messages;
            }
        }
    }

    async Task IAppender.AppendAsync(IReadOnlyList<Message> group)
    {
        for (var done = 0; done < group.Count;)
        {
            var chunk = _messages / ChunkSize;
            var part = group.Skip(done).Take(ChunkSize - (_messages % ChunkSize)).ToList();
            await stores.AppendAsync(Name(chunk), _records++, Message.Encode(part));
            done += part.Count;
            _messages += part.Count;
            var uploaded = Task.WhenAll(part.Select(uploads.AppendAsync).ToList());
            if (_messages % ChunkSize == 0)
            {
                _ = DeleteAsync(chunk, _records, uploaded);
                _records = 0;
            }
        }
    }

    private async Task DeleteAsync(int chunk, int length, Task uploaded)
    {
        try
        {
            await uploaded;
            await stores.DeleteAsync(Name(chunk), length);
        }
        catch (Exception e) when (e is IOException or FencedException)
        {
            // The chunk stays, which costs only space.
        }
    }

    private string Name(int chunk) => $"{segment}.{chunk}";
}
