using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Maps the settings that a proxy cannot use.</summary>
public static class SettingsMapping
{
    private const int MaxErrors = 32;
    private const int MaxLength = 300;

    public static SettingsReport ToWire(IEnumerable<SettingError> errors) => Limit(errors.Distinct().Select(e => new UnusableSetting
    {
        Kind = e.Kind,
        Setting = Redactor.Redact(e.Setting),
        Reason = Redactor.Redact(e.Reason),
        Service = e.Service,
        JwtProvider = e.JwtProvider,
        FailsCalls = e.FailsCalls,
    }));

    /// <summary>A printable copy of bounded size, with the errors that fail calls first.</summary>
    public static SettingsReport Limit(IEnumerable<UnusableSetting> errors) => new()
    {
        Errors =
        {
            errors.OrderByDescending(e => e.FailsCalls).Take(MaxErrors).Select(e => new UnusableSetting
            {
                Kind = DisplayText.Of(e.Kind),
                Setting = DisplayText.Of(e.Setting, MaxLength),
                Reason = DisplayText.Of(e.Reason, MaxLength),
                Service = DisplayText.Of(e.Service, MaxLength),
                JwtProvider = DisplayText.Of(e.JwtProvider, MaxLength),
                FailsCalls = e.FailsCalls,
            }),
        },
    };
}
