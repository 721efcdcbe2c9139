using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Rest;

namespace MiniMilvus.Host.Tests.RouteReference;

/// <summary>
/// Finds the members of a REST route by calling its handler. <see cref="JsonMembers"/> records the names that the handler looks for, the
/// error for an absent member shows that it is required, and the error for a wrong value names its type. Each member is then sent in turn,
/// which reveals the members that depend on it. Every body has an unknown member, so no request is applied.
/// </summary>
internal sealed partial class RouteProbe(MilvusGrpcService service, string route, RestHandler handler)
{
    private const string UnknownMember = "unknown";

    /// <summary>Not a string, an integer, a boolean, an array or an object.</summary>
    private const string WrongValue = "0.5";

    /// <summary>The bodies that have been tried, each with its required members.</summary>
    private readonly List<JsonObject> _bodies = [];

    public async Task<IReadOnlyList<RouteMember>> MembersAsync()
    {
        var empty = new JsonObject { [UnknownMember] = true };
        var (minimal, _) = await CompleteAsync(empty);
        var reply = await SendAsync(minimal);
        Assert.True(reply.HasReadAll, $"{route} stopped before it had read all members of {minimal}: {reply.Error}");
        return await MembersAsync(empty, owner: "");
    }

    /// <param name="start">A body in which the object at <paramref name="owner"/> is empty.</param>
    private async Task<IReadOnlyList<RouteMember>> MembersAsync(JsonObject start, string owner)
    {
        var members = new List<RouteMember>();
        var seen = new HashSet<MemberPath>();
        var variants = new Queue<(JsonObject Body, string? Condition)>([(start, null)]);
        while (variants.TryDequeue(out var variant))
        {
            var (body, known) = await CompleteAsync(variant.Body);
            _bodies.Add(body);
            foreach (var path in known.Where(path => path.Owner == owner && seen.Add(path)))
            {
                var isRequired = (variant.Condition is null && path.IsIn(body)) || MemberNotes.IsRequiredByService(route, path);
                if (MemberNotes.IsRejected(route, path) || (!isRequired && MemberNotes.Synonyms.Contains(path.Name)))
                {
                    continue;
                }

                var type = await TypeAsync(body, path);
                var member = new RouteMember(path.Name, type, isRequired) { Condition = variant.Condition };
                members.Add(type.HasMembers ? await ExpandAsync(member, body, path) : member);
                foreach (var example in type.Examples)
                {
                    var condition = type.Examples.Length == 1 ? $"`{path.Name}`" : $"`{path.Name}` {example.Trim('"')}";
                    variants.Enqueue((path.Set(body, example), condition));
                }
            }
        }

        return await MarkAlternativesAsync(members, owner);
    }

    /// <summary>Adds the members of an object, or a link to the list of its parameters.</summary>
    private async Task<RouteMember> ExpandAsync(RouteMember member, JsonObject body, MemberPath path)
    {
        var inner = member.Type.IsArray ? $"{path}{MemberPath.FirstElement}" : $"{path}";
        var start = path.Set(body, member.Type.Examples[0]);
        var keys = (await SendAsync(start)).Known.Where(key => key.Owner == inner).Select(key => key.Name).ToList();
        if (MemberNotes.ParameterSets.FirstOrDefault(set => set.Keys.IsSubsetOf(keys)).Section is { } section)
        {
            return member with { Type = member.Type with { Name = $"[object](compatibility.md#{section})" } };
        }

        return member with { Members = await MembersAsync(start, inner) };
    }

    private async Task<IReadOnlyList<RouteMember>> MarkAlternativesAsync(List<RouteMember> members, string owner)
    {
        var required = members.Where(m => m.IsRequired).Select(m => new MemberPath(owner, m.Name))
            .Where(path => !MemberNotes.IsRequiredByService(route, path)).ToList();
        for (var i = 0; i < members.Count; i++)
        {
            if (members[i] is { IsRequired: false, Condition: null } member)
            {
                members[i] = member with { Replaces = await ReplacedByAsync(new MemberPath(owner, member.Name), required) };
            }
        }

        return members;
    }

    private async Task<string?> ReplacedByAsync(MemberPath member, List<MemberPath> required)
    {
        foreach (var candidate in required)
        {
            foreach (var body in _bodies.Where(member.IsIn))
            {
                if ((await SendAsync(candidate.Remove(body))).HasReadAll)
                {
                    return candidate.Name;
                }
            }
        }

        return null;
    }

    /// <summary>Adds members until the route misses none. Also returns the names that it has looked for along the way.</summary>
    private async Task<(JsonObject Body, List<MemberPath> Known)> CompleteAsync(JsonObject body)
    {
        var known = new List<MemberPath>();
        while (true)
        {
            var reply = await SendAsync(body);
            known.AddRange(reply.Known);
            if (Missing().Match(reply.Error) is not { Success: true } match)
            {
                return (body, known);
            }

            var missing = reply.Known.Single(path => path.ToString() == match.Groups[1].Value);
            Assert.False(missing.IsIn(body), $"{route} misses {missing} in {body}");
            body = missing.Set(body, (await TypeAsync(body, missing)).Examples[0]);
        }
    }

    private async Task<MemberType> TypeAsync(JsonObject body, MemberPath path)
    {
        if (MemberNotes.TypeOf(route, path.Name) is { } noted)
        {
            return noted;
        }

        var expected = await ExpectationAsync(WrongValue);
        var type = expected == "an array"
            ? MemberType.Expected(await ExpectationAsync($"[{WrongValue}]"))?.InArray()
            : MemberType.Expected(expected);
        return type ?? throw new InvalidOperationException($"{route} does not name the type of {path}; add it to {nameof(MemberNotes)}");

        async Task<string> ExpectationAsync(string json) =>
            WrongType().Match((await SendAsync(path.Set(body, json))).Error).Groups[1].Value;
    }

    private async Task<Reply> SendAsync(JsonObject body)
    {
        var members = JsonMembers.Of(JsonSerializer.SerializeToUtf8Bytes(body));
        var http = new DefaultHttpContext { Request = { Path = route } };
        var request = new RestRequest(service, access: null, http, members, TimeProvider.System, CancellationToken.None);
        var error = await Assert.ThrowsAnyAsync<Exception>(async () => await handler(request));
        Assert.True(RestException.From(error) is not null, $"{route} failed on {body}: {error}");
        var known = members.Tree.SelectMany(owner => owner.Known.Select(name => new MemberPath(owner.Path("").TrimEnd('.'), name)));
        return new Reply(error.Message, [.. known]);
    }

    [GeneratedRegex(@"^missing required parameters: expected ([^,]+),")]
    private static partial Regex Missing();

    [GeneratedRegex(@": expected (.+), found (?:0\.5|another type)$")]
    private static partial Regex WrongType();

    private sealed record Reply(string Error, List<MemberPath> Known)
    {
        /// <summary>A route rejects unknown members only after it has read its own.</summary>
        public bool HasReadAll => Error.StartsWith($"member '{UnknownMember}' is unknown", StringComparison.Ordinal);
    }
}
