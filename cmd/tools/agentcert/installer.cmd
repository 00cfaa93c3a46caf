@echo off
rem Gives SCOM's agent on {{.Name}} its certificate, valid until {{.Ends}}.
rem Run it there as an administrator. With /later the agent keeps its old certificate until its next restart.
setlocal enableextensions
rem certutil and certreq fail with negative codes, so each code is compared with 0. A variable of this name would hide them.
set "ERRORLEVEL="
if /i not "%COMPUTERNAME%"=="{{.Computer}}" (
  echo error: this is for {{.Name}}, and this machine is %COMPUTERNAME%. Nothing was changed.
  exit /b 1
)
set "WORK=%TEMP%\scom-agent-certificate-%RANDOM%%RANDOM%"
mkdir "%WORK%"
if not exist "%WORK%" exit /b 1
{{- range .Roots}}
rem SHA-256 of this root: {{.SHA256}}
{{- $file := .File}}
{{- range .Lines}}
>>"%WORK%\{{$file}}" echo {{.}}
{{- end}}
{{- end}}
{{- range .Lines}}
>>"%WORK%\agent.cer" echo {{.}}
{{- end}}

rem A second run finds the certificate in its place.
certutil -store My {{.Serial}} >nul 2>&1
if %errorlevel% equ 0 goto settings
{{- range .Roots}}
certutil -addstore -f Root "%WORK%\{{.File}}" >"%WORK%\said" 2>&1
if %errorlevel% neq 0 goto noroot
{{- end}}
certreq -accept -machine -q "%WORK%\agent.cer" >"%WORK%\said" 2>&1
if %errorlevel% neq 0 goto refused

:settings
set "KEY=HKLM\SOFTWARE\Microsoft\Microsoft Operations Manager\3.0\Machine Settings"
reg add "%KEY%" /v ChannelCertificateSerialNumber /t REG_BINARY /d {{.SerialReversed}} /f >"%WORK%\said" 2>&1
if %errorlevel% neq 0 goto noreg
reg add "%KEY%" /v ChannelCertificateHash /t REG_SZ /d {{.Thumbprint}} /f >"%WORK%\said" 2>&1
if %errorlevel% neq 0 goto noreg
if /i "%~1"=="/later" (
  echo The certificate is in place. The agent uses it after its next restart: net stop HealthService, net start HealthService.
  goto done
)
net stop HealthService >nul 2>&1
net start HealthService >"%WORK%\said" 2>&1
if %errorlevel% neq 0 goto nostart
echo The agent uses its new certificate, valid until {{.Ends}}. Event 20053 in the log "Operations Manager" confirms it.
:done
rmdir /s /q "%WORK%"
exit /b 0

:noroot
echo error: this machine rejects the root certificate:
goto failed
:refused
echo error: this machine rejects its certificate. Was the request made on this machine, and not made again since?
goto failed
:noreg
echo error: the certificate is in place, but SCOM's settings cannot be written:
goto failed
:nostart
echo error: the certificate is in place, but the agent does not start:
:failed
type "%WORK%\said"
echo hint: run this file as an administrator.
rmdir /s /q "%WORK%"
exit /b 1
