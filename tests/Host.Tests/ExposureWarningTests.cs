using Microsoft.Extensions.Logging;
using MiniMilvus.Host.Security;

namespace MiniMilvus.Host.Tests;

/// <summary>Whoever opens the API to other machines is told what they may do there. No port is opened here.</summary>
public sealed class ExposureWarningTests
{
    [Theory]
    [InlineData("0.0.0.0", Roles.All, false, "can read, change and delete all data")]
    [InlineData("::", Roles.Proxy, false, "can read, change and delete all data")]
    [InlineData("0.0.0.0", Roles.All, true, "with the default Milvus password")]
    [InlineData("127.0.0.1", Roles.All, true, "with the default Milvus password")]
    [InlineData("127.0.0.1", Roles.All, false, null)]
    [InlineData("0.0.0.0", Roles.StreamingNode | Roles.QueryNode, false, null)]
    public void The_warning_names_the_address_and_what_anybody_may_do_there(string listen, Roles roles, bool asksForUsers, string? warning)
    {
        var security = new SecurityOptions { AuthorizationEnabled = asksForUsers };
        var options = new HostOptions { Listen = listen, Roles = roles, Security = security };
        var log = new Lines();
        ExposureWarning.Tell(options, "there:19530", password => password == "Milvus", log);
        if (warning is null)
        {
            Assert.Empty(log);
            return;
        }

        var (level, line) = Assert.Single(log);
        Assert.Equal(LogLevel.Warning, level);
        Assert.StartsWith("anyone who can reach there:19530 ", line, StringComparison.Ordinal);
        Assert.Contains(warning, line, StringComparison.Ordinal);
    }

    /// <summary>A log store knows no users: to ask it for root's password would end its start.</summary>
    [Fact]
    public void Without_the_API_nobody_is_asked_for_the_password_of_root()
    {
        var options = new HostOptions
        {
            Listen = "0.0.0.0", Roles = Roles.LogStore, Security = new SecurityOptions { AuthorizationEnabled = true },
        };
        var log = new Lines();
        ExposureWarning.Tell(options, "there:19530", _ => throw new InvalidOperationException("asked"), log);
        Assert.Empty(log);
    }

    private sealed class Lines : List<(LogLevel Level, string Text)>, ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Add((logLevel, formatter(state, exception)));
    }
}
