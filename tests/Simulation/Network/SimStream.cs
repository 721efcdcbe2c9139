using Grpc.Core;

namespace MiniMilvus.Simulation.Network;

/// <summary>One call: any number of requests and responses, and a result. The caller may write before there is a connection.</summary>
internal sealed class SimStream : IDisposable
{
    private readonly CancellationTokenSource _aborted = new();
    private readonly TaskCompletionSource<Metadata> _headers = new();
    private readonly List<Action> _unsent = [];
    private readonly CancellationTokenRegistration _cancellation;
    private SimConnection? _connection;

    /// <param name="serve">Runs in the callee. Its exception reaches the caller unchanged.</param>
    public SimStream(Task<SimConnection> connecting, Func<SimStream, Listener, Task> serve, CancellationToken ct)
    {
        Send(() => _ = ServeAsync(serve));
        _cancellation = ct.Register(Dispose);
        _ = StartAsync(connecting);
    }

    public bool IsUnary { get; init; }

    public Inbox Requests { get; } = new();

    public Inbox Responses { get; } = new();

    /// <summary>Completes with the first response or the end of the call.</summary>
    public Task<Metadata> Headers => _headers.Task;

    /// <summary>Cancelled when the callee learns that the caller has gone.</summary>
    public CancellationToken Aborted => _aborted.Token;

    /// <param name="request">Null completes the request stream.</param>
    public void Write(object? request) => Send(() => Requests.Add(request));

    public void Respond(object response) => _connection!.ToCaller.Send(() =>
    {
        _headers.TrySetResult([]);
        Responses.Add(response);
    });

    /// <summary>Cancels the call, unless it has ended.</summary>
    public void Dispose()
    {
        if (!Responses.HasEnded)
        {
            _connection?.Send(Abort);
            Fail(new RpcException(new Status(StatusCode.Cancelled, "Call canceled by the client.")));
        }
    }

    /// <summary>Ends the call in the caller.</summary>
    /// <param name="failure">Null if the callee has finished normally.</param>
    public void Fail(Exception? failure)
    {
        _cancellation.Unregister();
        _connection?.Pending.Remove(this);
        Responses.End(failure);
        _ = failure is null ? _headers.TrySetResult([]) : _headers.TrySetException(failure);
    }

    /// <summary>Ends the call in the callee.</summary>
    public void Abort()
    {
        if (_connection!.Served.Remove(this))
        {
            _connection.ToCaller.Send(() => Fail(new RpcException(new Status(StatusCode.Internal, "reset", new IOException("reset")))));
            Requests.End(new IOException("The request stream was aborted."));
            _aborted.Cancel();
        }
    }

    private void Send(Action receive) => (_connection is null ? _unsent.Add : (Action<Action>)_connection.Send)(receive);

    private async Task StartAsync(Task<SimConnection> connecting)
    {
        try
        {
            var connection = await connecting;
            if (connection.IsClosed)
            {
                Fail(new RpcException(new Status(StatusCode.Unavailable, "reset", new IOException("connection reset by peer"))));
            }
            else if (!Responses.HasEnded)
            {
                (_connection = connection).Pending.Add(this);
                _unsent.ForEach(connection.Send);
            }
        }
        catch (RpcException e)
        {
            Fail(e);
        }
    }

    private async Task ServeAsync(Func<SimStream, Listener, Task> serve)
    {
        _connection!.Served.Add(this);
        Exception? failure = null;
        try
        {
            await serve(this, _connection.Callee);
        }
        catch (Exception e)
        {
            failure = e;
        }

        if (_connection.Served.Remove(this))
        {
            _connection.ToCaller.Send(() => Fail(failure));
        }
    }
}

/// <summary>The received messages of one direction of a call, for a single reader.</summary>
internal sealed class Inbox
{
    private readonly Queue<object> _messages = [];
    private TaskCompletionSource? _changed;

    public bool HasEnded { get; private set; }

    public Exception? Failure { get; private set; }

    /// <param name="message">Null ends the stream.</param>
    public void Add(object? message)
    {
        if (message is null)
        {
            End(null);
        }
        else if (!HasEnded)
        {
            _messages.Enqueue(message);
            _changed?.TrySetResult();
        }
    }

    public void End(Exception? failure)
    {
        (Failure, HasEnded) = (HasEnded ? Failure : failure, true);
        _changed?.TrySetResult();
    }

    /// <returns>Null at the end of the stream.</returns>
    public async Task<object?> TakeAsync()
    {
        while (_messages.Count == 0 && !HasEnded)
        {
            await (_changed = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }

        return _messages.TryDequeue(out var message) || Failure is null ? message : throw Failure;
    }
}
